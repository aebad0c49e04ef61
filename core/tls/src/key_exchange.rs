//! The groups that a client offers for key exchange.

use p521::ecdh::EphemeralSecret;
use p521::elliptic_curve::Generate;
use p521::{PublicKey, Sec1Point};
use rustls::crypto::aws_lc_rs::kx_group::{SECP256R1, SECP384R1, X25519, X25519MLKEM768};
use rustls::crypto::{ActiveKeyExchange, SharedSecret, SupportedKxGroup};
use rustls::{Error, NamedGroup, PeerMisbehaved};

/// First byte of an uncompressed point, the only form that TLS allows.
const UNCOMPRESSED: u8 = 4;

/// The handshake begins with a key of the first group. A post-quantum key would make that message longer than a packet,
/// which some older servers and firewalls reject, so a server has to ask for one.
pub static GROUPS: &[&dyn SupportedKxGroup] = &[X25519, SECP256R1, SECP384R1, &P521, X25519MLKEM768];

/// ECDHE on the curve P-521, which rustls lacks. With TLS 1.2, a server uses a certificate on this curve only if the
/// client offers the curve for key exchange too.
#[derive(Debug)]
struct P521;

struct Exchange {
    secret: EphemeralSecret,
    public: Sec1Point,
}

impl SupportedKxGroup for P521 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let secret = EphemeralSecret::try_generate().map_err(|_| Error::FailedToGetRandomBytes)?;
        Ok(Box::new(Exchange { public: Sec1Point::from(secret.public_key()), secret }))
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}

impl ActiveKeyExchange for Exchange {
    fn complete(self: Box<Self>, peer: &[u8]) -> Result<SharedSecret, Error> {
        let key = PublicKey::from_sec1_bytes(peer).ok().filter(|_| peer.first() == Some(&UNCOMPRESSED));
        let shared = self.secret.diffie_hellman(&key.ok_or(PeerMisbehaved::InvalidKeyShare)?);
        Ok(SharedSecret::from(shared.raw_secret_bytes().as_slice()))
    }

    fn pub_key(&self) -> &[u8] {
        self.public.as_bytes()
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}
