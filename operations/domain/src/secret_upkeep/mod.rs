//! Work on all stored secrets: encrypting them, changing their key, and checking references to external ones.

pub mod key_rotation;
pub mod protection;
pub mod references;
