//! Three requests to nftables about tables of the family `inet`. They go over netlink, because hosts need not have the program `nft`.
//!
//! The numbers are those of the kernel's headers `linux/netlink.h`, `linux/netfilter/nfnetlink.h` and
//! `linux/netfilter/nf_tables.h`.

use std::io;

use rustix::{
    io::Errno,
    net::{self, AddressFamily, RecvFlags, SendFlags, SocketType, netlink},
};

const NLMSG_ERROR: u16 = 2;
const NLM_F_REQUEST: u16 = 1;
const NLM_F_ACK: u16 = 4;
const NFNL_MSG_BATCH_BEGIN: u16 = 16;
const NFNL_MSG_BATCH_END: u16 = 17;
const NFNL_SUBSYS_NFTABLES: u16 = 10;
const NFPROTO_UNSPEC: u8 = 0;
const NFPROTO_INET: u8 = 1;
const NFT_MSG_GETTABLE: u16 = 1;
const NFT_MSG_DELTABLE: u16 = 2;
const NFT_MSG_DELSETELEM: u16 = 14;

/// The length of the header of each netlink message, in bytes.
const HEADER_BYTES: usize = 16;

/// Whether the table exists.
pub(super) fn has_table(table: &str) -> io::Result<bool> {
    exchange(&request(NFT_MSG_GETTABLE, &[table]))
}

/// Deletes a table with all its rules, if it exists.
pub(super) fn delete_table(table: &str) -> io::Result<()> {
    exchange(&transaction(request(NFT_MSG_DELTABLE, &[table]))).map(drop)
}

/// Deletes all elements of a set, if it exists.
pub(super) fn empty_set(table: &str, set: &str) -> io::Result<()> {
    exchange(&transaction(request(NFT_MSG_DELSETELEM, &[table, set]))).map(drop)
}

/// A request to nftables. In all three requests, attribute 1 is the name of the table, and attribute 2 that of the set.
fn request(kind: u16, names: &[&str]) -> Vec<u8> {
    let mut body = vec![NFPROTO_INET, 0, 0, 0];
    for (attribute, name) in (1_u16..).zip(names) {
        let length = u16::try_from(name.len() + 5).expect("FMP's names are short");
        body.extend([length, attribute].into_iter().flat_map(u16::to_ne_bytes).chain(name.bytes()).chain([0]));
        body.resize(body.len().next_multiple_of(4), 0);
    }
    message(NFNL_SUBSYS_NFTABLES << 8 | kind, NLM_F_REQUEST | NLM_F_ACK, &body)
}

/// nftables accepts a change only between these two messages.
fn transaction(change: Vec<u8>) -> Vec<u8> {
    let [high, low] = NFNL_SUBSYS_NFTABLES.to_be_bytes();
    let limit = |kind| message(kind, NLM_F_REQUEST, &[NFPROTO_UNSPEC, 0, high, low]);
    [limit(NFNL_MSG_BATCH_BEGIN), change, limit(NFNL_MSG_BATCH_END)].concat()
}

fn message(kind: u16, flags: u16, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(HEADER_BYTES + body.len()).expect("FMP's names are short");
    // The sequence number and the sender's port are 0, because each socket carries one request.
    [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &flags.to_ne_bytes(), &[0; 8], body].concat()
}

/// Sends messages and reads the first answer. Returns whether the table or set exists.
fn exchange(messages: &[u8]) -> io::Result<bool> {
    let socket = net::socket(AddressFamily::NETLINK, SocketType::RAW, Some(netlink::NETFILTER))?;
    net::send(&socket, messages, SendFlags::empty())?;
    // The kernel has answered when `send` returns. It cuts the answer to the length of the buffer.
    let mut answer = [0; HEADER_BYTES + 4];
    net::recv(&socket, &mut answer[..], RecvFlags::DONTWAIT)?;
    let [_, _, _, _, kind_0, kind_1, .., a, b, c, d] = answer;
    let is_status = u16::from_ne_bytes([kind_0, kind_1]) == NLMSG_ERROR;
    match -i32::from_ne_bytes([a, b, c, d]) {
        code if !is_status || code == 0 => Ok(true),
        code if code == Errno::NOENT.raw_os_error() => Ok(false),
        code => Err(io::Error::from_raw_os_error(code)),
    }
}
