//! Counts the bytes of programs and images that hosts have received, while they arrive.

use std::{
    io,
    path::Path,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use tokio::{
    fs::File,
    io::{AsyncRead, ReadBuf},
};

/// The files of the bundle that hosts have received from a provider.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Delivered {
    /// The size of the files on the hosts, in bytes. A part of a file counts too.
    pub bytes: u64,
    /// The part of these bytes that hosts got from other hosts.
    pub relayed_bytes: u64,
}

/// The counters behind [`Delivered`].
#[derive(Debug, Default)]
pub(super) struct Counters {
    arrived: AtomicU64,
    relayed: AtomicU64,
}

impl Counters {
    pub(super) fn delivered(&self) -> Delivered {
        Delivered { bytes: self.arrived.load(Relaxed), relayed_bytes: self.relayed.load(Relaxed) }
    }

    /// Adds a file that came from another host.
    pub(super) fn add_relayed(&self, bytes: u64) {
        self.relayed.fetch_add(bytes, Relaxed);
    }
}

/// A file on its way to a host. If it does not arrive completely, its bytes are subtracted again.
#[derive(Debug)]
pub(super) struct Arrival {
    counters: Arc<Counters>,
    bytes: u64,
    counted: AtomicU64,
}

impl Arrival {
    pub(super) fn new(counters: &Arc<Counters>, bytes: u64) -> Arc<Self> {
        Arc::new(Self { counters: counters.clone(), bytes, counted: AtomicU64::new(0) })
    }

    /// Sets how many bytes of the file have arrived.
    fn set(&self, arrived: u64) {
        let before = self.counted.swap(arrived, Relaxed);
        // The difference wraps around if the count decreases. The sum is still exact.
        self.counters.arrived.fetch_add(arrived.wrapping_sub(before), Relaxed);
    }

    /// Notes whether the host has the file now.
    pub(super) fn end(&self, has_arrived: bool) {
        self.set(if has_arrived { self.bytes } else { 0 });
    }
}

/// A reader for a packed file. The bytes that were read count as arrived.
pub(super) struct Counted {
    packed: File,
    packed_bytes: u64,
    read: u64,
    arrival: Arc<Arrival>,
}

impl Counted {
    pub(super) async fn open(path: &Path, arrival: Arc<Arrival>) -> io::Result<Self> {
        let packed = File::open(path).await?;
        let packed_bytes = packed.metadata().await?.len();
        Ok(Self { packed, packed_bytes, read: 0, arrival })
    }
}

impl AsyncRead for Counted {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.packed).poll_read(cx, buf))?;
        self.read += (buf.filled().len() - before) as u64;
        let part = u128::from(self.arrival.bytes) * u128::from(self.read) / u128::from(self.packed_bytes.max(1));
        self.arrival.set(u64::try_from(part).unwrap_or(self.arrival.bytes));
        Poll::Ready(Ok(()))
    }
}
