//! The spellings of an address that reach the same machine. No I/O.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Returns the same text for all spellings of an IP address or a DNS name.
pub fn canonical(address: &str) -> String {
    let address = address.strip_suffix('.').unwrap_or(address).to_lowercase();
    match (ip(&address), address.split_once('%')) {
        // The zone matters only for a link-local address.
        (Some(IpAddr::V6(ip)), Some((_, zone))) if ip.is_unicast_link_local() => format!("{ip}%{zone}"),
        (Some(ip), _) => ip.to_string(),
        (None, _) => address,
    }
}

/// Returns `true` for any spelling of an IP address.
pub fn is_numeric(address: &str) -> bool {
    ip(&canonical(address)).is_some()
}

/// Returns the address to which a connection goes.
fn ip(address: &str) -> Option<IpAddr> {
    let without_zone = address.split_once('%').map_or(address, |(address, _)| address);
    let ip = without_zone.parse::<Ipv6Addr>().ok().map(|ip| ip.to_canonical());
    Some(match ip.or_else(|| ipv4(address).map(IpAddr::V4))? {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    })
}

/// Reads one to four numbers, as `inet_aton` does. The last one fills the remaining bytes.
fn ipv4(address: &str) -> Option<Ipv4Addr> {
    let numbers = address.split('.').map(number).collect::<Option<Vec<_>>>()?;
    let (last, leading) = numbers.split_last().filter(|(_, leading)| leading.len() < 4)?;
    let mut bytes = last.to_be_bytes();
    for (byte, number) in bytes.iter_mut().zip(leading) {
        *byte = u8::try_from(*number).ok().filter(|_| *byte == 0)?;
    }
    Some(bytes.into())
}

fn number(text: &str) -> Option<u32> {
    let (digits, radix) = match text.strip_prefix("0x") {
        Some(digits) => (digits, 16),
        None => (text, if text.starts_with('0') { 8 } else { 10 }),
    };
    u32::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_an_address_are_one() {
        for (expected, spellings) in [
            ("127.0.0.1", "127.1 127.0.1 2130706433 0177.0.0.01 0X7F.1 0x7f000001 017700000001 127.0.0.1. 0 0.0.0.0"),
            ("127.0.0.1", "::ffff:127.0.0.1 ::FFFF:7f00:1 0:0:0:0:0:ffff:7f00:0001 ::ffff:127.0.0.1%1"),
            ("127.0.1.8", "127.264 127.0.1.010"),
            ("::1", "0:0:0:0:0:0:0:1 ::0001 ::0.0.0.1 ::1%1 ::"),
            ("fe80::1%eth0", "FE80:0::1%eth0"),
            ("web1.example", "Web1.Example web1.example."),
        ] {
            for spelling in spellings.split(' ') {
                assert_eq!(canonical(spelling), expected, "{spelling}");
            }
        }
        for name in ["127.0.0.256", "256.1", "1.2.3.4.5", "127.08", "127..1", "+127.1", "4294967296", "0x", "db", ""] {
            assert!(canonical(name) == name && !is_numeric(name), "{name}");
        }
    }

    #[test]
    fn spellings_of_an_address_survive_every_base_and_length() {
        for bits in (1..=u32::MAX).step_by(16_777_259) {
            let ip = Ipv4Addr::from(bits);
            let [a, b, c, d] = ip.octets();
            for spelling in [
                format!("{bits:#x}"),
                format!("0{a:o}.{}", bits & 0xff_ffff),
                format!("{a}.{b:#x}.0{:o}", bits & 0xffff),
                format!("{a:#x}.0{b:o}.{c}.{d}"),
                ip.to_ipv6_mapped().to_string(),
            ] {
                assert_eq!(canonical(&spelling), ip.to_string(), "{spelling}");
            }
        }
    }
}
