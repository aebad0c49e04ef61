//! The nodes of the cluster, as the domain sees them.

use model::PoolName;

use crate::cluster::pools::PoolNodes;

/// This node and its peers.
pub trait ClusterNodes: Send + Sync + std::fmt::Debug {
    fn name(&self) -> &str;

    /// Returns the names of the nodes that are up and keep packs on their disks; `None` while they aren't known.
    fn nodes_with_packs(&self) -> Option<Vec<String>>;

    /// Returns `true` once every node reads hashed tokens and encrypted parameters. Before that, during an upgrade,
    /// they are written in clear.
    fn all_read_protected(&self) -> bool {
        true
    }

    /// Returns `true` once every node has the runners of Mistral workflows.
    fn all_run_mistral(&self) -> bool {
        true
    }

    /// Returns `true` once every node respects cordons and the leases of runners.
    fn all_know_cordons(&self) -> bool {
        true
    }

    /// Returns `true` once every node applies the flow control of rules, the settings of webhooks, and approvals.
    fn all_have_flow_control(&self) -> bool {
        true
    }

    /// Returns `true` once every node runs release 0.3.0 or a later one.
    fn all_run_0_3(&self) -> bool {
        true
    }

    /// Returns `false` if it is known that no node takes executions of the pool.
    fn has_runner(&self, _pool: &PoolName) -> bool {
        true
    }

    /// Returns the nodes of a pool that are up and take new work.
    fn pool_nodes(&self, _pool: &PoolName) -> PoolNodes {
        PoolNodes::default()
    }

    /// Returns `true` if a node of the pool that is up has the role `runner` and a Python.
    fn has_python_runner(&self, _pool: &PoolName) -> bool {
        false
    }
}
