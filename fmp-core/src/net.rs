//! Ranges of IPv4 addresses in CIDR notation.

mod range;

use std::{fmt, net::Ipv4Addr, str::FromStr};

use ipnet::Ipv4Net;
pub use range::{AddressRange, BadRange};

/// A range of IPv4 addresses, such as `10.244.0.0/16`. The base address has no host bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Cidr(Ipv4Net);

/// The error for a text that is not a range in CIDR notation.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum BadCidr {
    /// The text does not have the form `ADDRESS/PREFIX`.
    #[error("not a range such as 10.244.0.0/16")]
    Form,
    /// The text has an IPv6 address.
    #[error("IPv6 is not supported yet")]
    Ipv6,
    /// The address is not the first one of its range. The error holds the range that contains the address.
    #[error("host bits are set: the range begins at {0}")]
    HostBits(Cidr),
}

impl Cidr {
    /// The range of `2^(32 - prefix)` addresses that contains `address`.
    ///
    /// # Panics
    /// If `prefix` is above 32, which is a bug of the caller.
    pub fn containing(address: Ipv4Addr, prefix: u8) -> Self {
        Self(Ipv4Net::new_assert(address, prefix).trunc())
    }

    /// The length of the range's prefix in bits.
    pub const fn prefix(self) -> u8 {
        self.0.prefix_len()
    }

    /// The range's address number `n`, counted from 0. A number past the end of the range starts again at its
    /// beginning.
    pub fn nth(self, n: u32) -> Ipv4Addr {
        self.0.addr() | (Ipv4Addr::from_bits(n) & self.0.hostmask())
    }

    /// Whether `address` is in the range.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        self.0.contains(&address)
    }

    /// Whether both ranges contain the same address.
    pub fn overlaps(self, other: Self) -> bool {
        self.0.contains(&other.0) || other.0.contains(&self.0)
    }

    /// The number of ranges with a prefix of `prefix` bits into which this range can be divided.
    pub fn parts(self, prefix: u8) -> u32 {
        prefix.checked_sub(self.prefix()).map_or(0, |bits| 1_u32.checked_shl(bits.into()).unwrap_or(u32::MAX))
    }

    /// Divides this range into ranges with a prefix of `prefix` bits, and returns number `n` of them, counted from 0.
    /// Returns `None` if there are fewer.
    pub fn part(self, prefix: u8, n: u32) -> Option<Self> {
        (prefix <= 32 && n < self.parts(prefix))
            .then(|| Self::containing(self.nth(n.unbounded_shl(32 - u32::from(prefix))), prefix))
    }
}

impl FromStr for Cidr {
    type Err = BadCidr;

    fn from_str(text: &str) -> Result<Self, BadCidr> {
        let (address, prefix) = text.split_once('/').ok_or(BadCidr::Form)?;
        if address.contains(':') {
            return Err(BadCidr::Ipv6);
        }
        let address: Ipv4Addr = address.parse().map_err(|_| BadCidr::Form)?;
        let prefix = prefix.parse().ok().filter(|&p| p <= 32).ok_or(BadCidr::Form)?;
        let range = Self::containing(address, prefix);
        if range.0.addr() == address { Ok(range) } else { Err(BadCidr::HostBits(range)) }
    }
}

impl fmt::Display for Cidr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

serde_as_text!(Cidr);

#[cfg(test)]
mod tests {
    use super::*;

    fn range(text: &str) -> Cidr {
        text.parse().unwrap()
    }

    #[test]
    fn a_range_is_cut_into_parts() {
        let pods = range("10.244.0.0/16");
        assert_eq!(pods.parts(24), 256);
        assert_eq!(pods.part(24, 255), Some(range("10.244.255.0/24")));
        assert_eq!(pods.part(24, 256), None);
        assert_eq!(pods.part(8, 0), None);
    }

    #[test]
    fn ranges_that_share_an_address_overlap() {
        assert!(range("10.0.0.0/8").overlaps(range("10.96.0.0/16")));
        assert!(range("0.0.0.0/0").overlaps(range("10.96.0.0/16")));
        assert!(!range("10.96.0.0/16").overlaps(range("10.97.0.0/16")));
    }

    #[test]
    fn a_wrong_range_is_refused() {
        assert_eq!("10.0.0.0".parse::<Cidr>(), Err(BadCidr::Form));
        assert_eq!("10.0.0.0/33".parse::<Cidr>(), Err(BadCidr::Form));
        assert_eq!("fd00::/64".parse::<Cidr>(), Err(BadCidr::Ipv6));
        assert_eq!("10.0.0.1/24".parse::<Cidr>(), Err(BadCidr::HostBits(range("10.0.0.0/24"))));
    }
}
