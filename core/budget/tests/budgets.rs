//! Budgets, alone and together. The node's memory belongs to the process, so this is a single test.

use std::cell::Cell;
use std::time::Duration;

use budget::wait::{self, Headroom, compute, load};
use budget::{Budget, LimitExceeded, Limits, charge, node_usage};

const WORK: usize = Limits::DEFAULT.work_memory;

#[tokio::test]
async fn budgets_add_up_and_share_the_node() {
    // Charges add up, except for transient and failed ones.
    let mut first = Budget::default();
    first.enter(|| {
        for _ in 0..10 {
            assert_eq!(Budget::transient(|| charge(WORK)), Ok(()));
        }
        assert_eq!(charge(WORK / 2), Ok(()));
        assert_eq!(charge(WORK), Err(LimitExceeded::Memory));
        assert_eq!(charge(WORK / 2), Ok(()));
    });
    let mut second = Budget::default();
    assert_eq!(second.run(wait::try_charge(WORK)).await, Ok(()));
    assert_eq!(node_usage(), Limits::DEFAULT.node_memory);

    // With the node's memory used up, small work continues and large work is rejected.
    assert_eq!(Budget::unit(wait::try_charge(1_000)).await, Ok(()));
    assert_eq!(Budget::transient(|| charge(1 << 20)), Ok(()));
    assert_eq!(Budget::unit(wait::try_charge(1 << 20)).await, Err(LimitExceeded::Node));

    // Work that must not fail is repeated once memory has been returned.
    let (computed, read) = (Cell::new(0), Cell::new(0));
    let computing = Budget::unit(compute(|| {
        computed.set(computed.get() + 1);
        charge(WORK / 2)
    }));
    let read_value = || async {
        read.set(read.get() + 1);
        Ok::<_, ()>(WORK / 8)
    };
    let releasing = async {
        while computed.get() == 0 || read.get() == 0 {
            tokio::task::yield_now().await;
        }
        drop((first, second));
    };
    let (outcome, value, ()) =
        tokio::join!(computing, Budget::unit(load(read_value, |size| *size, Headroom::None)), releasing);
    assert_eq!((outcome, computed.get()), (Ok(()), 2));
    assert_eq!((value, read.get()), (Ok(WORK / 8), 2));
    assert_eq!(node_usage(), 0);

    headroom_is_kept_for_its_work().await;
    overdue_work_takes_turns().await;
}

async fn headroom_is_kept_for_its_work() {
    let mut budgets = [Budget::default(), Budget::default()];
    for budget in &mut budgets {
        let loading = load(|| async { Ok::<_, ()>(WORK) }, |size| *size, Headroom::Equal);
        assert_eq!(budget.run(loading).await, Ok(WORK));
    }
    assert_eq!(budgets[0].enter(|| Budget::transient(|| charge(WORK / 2))), Ok(()));
    assert_eq!(Budget::transient(|| charge(WORK / 2)), Err(LimitExceeded::Node));
    drop(budgets);
    assert_eq!(node_usage(), 0);
}

async fn overdue_work_takes_turns() {
    // Skips the 30 seconds after which work is overdue.
    tokio::time::pause();
    let mut holders = [Budget::default(), Budget::default()];
    for holder in &mut holders {
        assert_eq!(holder.run(wait::try_charge(WORK)).await, Ok(()));
    }
    let work = || {
        Budget::unit(async {
            wait::charge(WORK).await;
            tokio::time::sleep(Duration::from_millis(50)).await;
            node_usage()
        })
    };
    let all: tokio::task::JoinSet<usize> = (0..16).map(|_| work()).collect();
    assert_eq!(all.join_all().await, [3 * WORK; 16]);
}
