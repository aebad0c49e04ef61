//! The contract suite against a real broker: with local delivery first, through the broker, and between two nodes.

mod local_first {
    bus::bus_contract!(optional async { crate::common::TestBus::shared(true).await });
}

mod through_the_broker {
    bus::bus_contract!(optional async { crate::common::TestBus::shared(false).await });
}

mod between_nodes {
    bus::bus_contract!(optional crate::common::two_nodes::TwoNodes::shared(true));
}

mod between_nodes_without_fair_queues {
    use bus::{Bus, Job, Queue, Route, Source};

    use crate::common::two_nodes::TwoNodes;
    use crate::common::{id, next};

    bus::bus_contract!(@delivery TwoNodes::shared(false));

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn no_source_overtakes_a_backlog() {
        let Some(bus) = TwoNodes::shared(false).await else { return };
        for n in 0..50 {
            let route = Route { source: Some(Source::new(n < 40)), ..Route::default() };
            bus.enqueue(Queue::Run, Job::Execution { id: id(n), hint: None, route }).await.unwrap();
        }
        // Among the jobs that a node has prefetched, sources take turns anyway.
        let mut consumer = bus.consume(Queue::Run, 1).await.unwrap();
        for n in 0..50 {
            let delivery = next(&mut consumer).await;
            assert_eq!(delivery.job.id(), id(n));
            delivery.ack();
        }
    }
}
