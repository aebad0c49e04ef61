//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

mod rbac;
mod schemas;
mod verbatim;
