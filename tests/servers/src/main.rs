//! Starts and stops the servers that tests and trial clusters share.

use std::fmt::Write;
use std::path::PathBuf;

use anyhow::Result;
use clap::{Parser, Subcommand};

#[derive(Parser)]
#[command(about = "MongoDB, RabbitMQ, PostgreSQL, Redis and ZooKeeper on private ports")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Start new servers and leave them running
    Up {
        /// Directory for all their files
        #[arg(long)]
        dir: PathBuf,
        /// Write the addresses as shell variables
        #[arg(long)]
        env_file: Option<PathBuf>,
        /// Members of MongoDB's replica set
        #[arg(long, default_value_t = 1)]
        mongo_members: usize,
        /// Shards of MongoDB, each a replica set, behind two routers
        #[arg(long, default_value_t = 0)]
        mongo_shards: usize,
        /// Servers to start: mongodb, rabbitmq, postgres, redis, zookeeper; all by default
        which: Vec<String>,
    },
    /// End all servers that were started below the directory
    Down {
        #[arg(long)]
        dir: PathBuf,
    },
}

fn main() -> Result<()> {
    match Arguments::parse().command {
        Command::Up { dir, env_file, mongo_members, mongo_shards, which } => {
            let mut text = String::new();
            for (variable, address) in servers::shared::up(&dir, &which, mongo_members, mongo_shards)? {
                writeln!(text, "export {variable}='{address}'")?;
            }
            print!("{text}");
            if let Some(file) = env_file {
                std::fs::write(file, text)?;
            }
        }
        Command::Down { dir } => {
            if let Ok(dir) = std::fs::canonicalize(&dir) {
                servers::sweep(&dir)?;
                std::fs::remove_dir_all(&dir)?;
            }
        }
    }
    Ok(())
}
