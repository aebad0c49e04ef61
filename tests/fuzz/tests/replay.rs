//! Runs the fuzz targets without a fuzzer.

use std::path::Path;

use fuzz::TARGETS;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

const MUTATIONS_PER_SEED: usize = 100;

#[test]
fn inputs_that_once_failed_pass() {
    for folder in std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("failed")).unwrap() {
        let folder = folder.unwrap();
        let target = TARGETS.iter().find(|target| folder.file_name() == target.name).unwrap();
        for file in std::fs::read_dir(folder.path()).unwrap() {
            let path = file.unwrap().path();
            eprintln!("{}", path.display());
            target.run(&std::fs::read(path).unwrap());
        }
    }
}

#[test]
fn seeds_and_their_mutations_pass() {
    let mut random = StdRng::seed_from_u64(1);
    for target in &TARGETS {
        for seed in target.seeds.iter().map(|seed| seed.as_bytes()) {
            target.run(seed);
            for _ in 0..MUTATIONS_PER_SEED {
                // A part of the seed replaces another one.
                let mut part = || {
                    let start = random.random_range(0..seed.len());
                    start..seed.len().min(start + random.random_range(0..8))
                };
                let (old, new) = (part(), part());
                let input = [&seed[..old.start], &seed[new], &seed[old.end..]].concat();
                eprintln!("{}: {:?}", target.name, String::from_utf8_lossy(&input));
                target.run(&input);
            }
        }
    }
}
