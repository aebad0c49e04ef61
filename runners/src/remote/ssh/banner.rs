//! Logins to hosts whose banner isn't UTF-8.
//!
//! russh ends a session on such a banner, and has no hook between decrypting and parsing a packet. After that failure,
//! a second connection passes through a filter that relabels banners as messages to ignore. The filter changes only
//! packets whose tag it has verified, and these never leave the process. russh still checks every packet.

use std::borrow::Cow;
use std::io;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use russh::keys::ssh_encoding::{Encode as _, MpintRef};
use russh::{Preferred, cipher, kex};
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncBufRead, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::oneshot;

use super::opening::{LENGTH_BYTES, TYPE_OFFSET, read_packet};

const IGNORE: u8 = 2;
const LOGIN_SUCCESS: u8 = 52;
const BANNER: u8 = 53;

const TAG_BYTES: usize = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Banners {
    Passed,
    Skipped,
}

pub struct BannerFilter(pub oneshot::Receiver<InboundKey>);

/// Key and next nonce of the packets from the host.
pub struct InboundKey {
    key: LessSafeKey,
    fixed: [u8; 4],
    counter: u64,
}

/// Offers only the algorithms for which [`InboundKey`] is right.
pub fn restrict(preferred: &mut Preferred) {
    preferred.cipher = Cow::Borrowed(&[cipher::AES_256_GCM]);
    preferred.kex = Cow::Borrowed(&[
        kex::CURVE25519,
        kex::CURVE25519_PRE_RFC_8731,
        kex::ECDH_SHA2_NISTP256,
        kex::EXTENSION_SUPPORT_AS_CLIENT,
        kex::EXTENSION_OPENSSH_STRICT_KEX_AS_CLIENT,
    ]);
}

impl InboundKey {
    /// Derives the key from a session's first exchange, whose hash is also the session's id.
    pub fn derive(shared_secret: &[u8], session_id: &[u8]) -> Option<Self> {
        let secret = MpintRef::from_bytes(shared_secret).ok()?.encode_vec().ok()?;
        let common = Sha256::new().chain_update(secret).chain_update(session_id);
        let derive = |letter: u8| common.clone().chain_update([letter]).chain_update(session_id).finalize();
        let (nonce, key) = (derive(b'B'), derive(b'D'));
        Some(Self {
            key: LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).ok()?),
            fixed: nonce[..4].try_into().ok()?,
            counter: u64::from_be_bytes(nonce[4..12].try_into().ok()?),
        })
    }

    /// Relabels the next packet if it is a banner, and returns its original type; `None` if it isn't authentic.
    fn relabel(&mut self, packet: &mut [u8]) -> Option<u8> {
        let nonce = [&self.fixed[..], &self.counter.to_be_bytes()].concat();
        let nonce = || Nonce::try_assume_unique_for_key(&nonce).ok();
        self.counter = self.counter.wrapping_add(1);
        let (length, sealed) = packet.split_at_mut(LENGTH_BYTES);
        let mut plain = self.key.open_in_place(nonce()?, Aad::from(&*length), &mut sealed.to_vec()).ok()?.to_vec();
        let kind = std::mem::replace(plain.get_mut(TYPE_OFFSET - LENGTH_BYTES)?, IGNORE);
        if kind == BANNER {
            self.key.seal_in_place_append_tag(nonce()?, Aad::from(&*length), &mut plain).ok()?;
            sealed.copy_from_slice(&plain);
        }
        Some(kind)
    }
}

impl BannerFilter {
    /// Relays what the host sends after its opening, until the login has succeeded, after which it may send no banner.
    pub async fn relay_login(
        self,
        host: &mut (impl AsyncBufRead + Unpin),
        session: &mut (impl AsyncWrite + Unpin),
    ) -> io::Result<()> {
        let mut key = self.0.await.map_err(io::Error::other)?;
        loop {
            let mut packet = read_packet(host, TAG_BYTES).await?;
            let kind = key.relabel(&mut packet);
            session.write_all(&packet).await?;
            if matches!(kind, None | Some(LOGIN_SUCCESS)) {
                return Ok(());
            }
        }
    }
}
