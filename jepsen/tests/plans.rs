//! Shortening of a round's faults.

use jepsen::plan::shorten;

#[tokio::test]
async fn only_the_steps_that_cause_the_failure_remain() {
    for causes in [&[][..], &[0], &[29], &[3, 4, 17], &[0, 29]] {
        let fails = async |steps: &[u8]| Ok(causes.iter().all(|cause| steps.contains(cause)));
        assert_eq!(shorten((0..30).collect(), fails).await.unwrap(), causes);
    }
}
