//! The opening of a connection: what the host sends up to the end of the first key exchange, which isn't encrypted.
//!
//! russh ends a handshake on a user's certificate without showing it. Its signer may be revoked, so the certificate is read here.

use std::io;

use russh::keys::Certificate;
use russh::keys::key::parse_public_key;
use tokio::io::{AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::oneshot;

const NEW_KEYS: u8 = 21;
/// The replies of key exchanges with a fixed and with a negotiated group. Both begin with the host's key.
const KEY_EXCHANGE_REPLIES: [u8; 2] = [31, 33];

const MAX_PACKET_BYTES: u32 = 256 * 1024;
pub const LENGTH_BYTES: usize = 4;
/// The message's type follows the lengths of the packet and of its padding.
pub const TYPE_OFFSET: usize = LENGTH_BYTES + 1;

/// Relays the opening unchanged. If it has a certificate, `presented` gets that before the session does.
pub async fn relay(
    host: &mut (impl AsyncBufRead + Unpin),
    session: &mut (impl AsyncWrite + Unpin),
    mut presented: Option<oneshot::Sender<Certificate>>,
) -> io::Result<()> {
    let mut line = Vec::new();
    while !line.starts_with(b"SSH-") {
        line.clear();
        if (&mut *host).take(MAX_PACKET_BYTES.into()).read_until(b'\n', &mut line).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        session.write_all(&line).await?;
    }
    let mut packet = Vec::new();
    while packet.get(TYPE_OFFSET) != Some(&NEW_KEYS) {
        packet = read_packet(host, 0).await?;
        if let Some(certificate) = certificate_in(&packet)
            && let Some(sender) = presented.take()
        {
            let _ = sender.send(certificate);
        }
        session.write_all(&packet).await?;
    }
    Ok(())
}

pub async fn read_packet(host: &mut (impl AsyncBufRead + Unpin), tag_bytes: usize) -> io::Result<Vec<u8>> {
    let length = host.read_u32().await?;
    if length > MAX_PACKET_BYTES {
        return Err(io::Error::other("the host sent an oversized packet"));
    }
    let mut packet = length.to_be_bytes().to_vec();
    packet.resize(LENGTH_BYTES + length as usize + tag_bytes, 0);
    host.read_exact(&mut packet[LENGTH_BYTES..]).await?;
    Ok(packet)
}

fn certificate_in(packet: &[u8]) -> Option<Certificate> {
    let (kind, fields) = packet.get(TYPE_OFFSET..)?.split_first()?;
    if !KEY_EXCHANGE_REPLIES.contains(kind) {
        return None;
    }
    let (length, rest) = fields.split_first_chunk()?;
    let key = rest.get(..u32::from_be_bytes(*length) as usize)?;
    parse_public_key(key).ok()?.key_data().certificate().cloned()
}
