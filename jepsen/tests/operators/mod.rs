//! Ordinary mistakes and procedures of operators, on real clusters.

mod backups;
mod groups;
mod majority;
mod redundancy;
mod restarts;
mod restores;
mod support;
mod under_load;
mod upgrade;
mod upkeep;
