//! The nodes of the cluster, as the domain sees them.

use model::PoolName;

use crate::Feature;
use crate::executions::pools::PoolNodes;

/// This node and its peers.
pub trait ClusterNodes: Send + Sync + std::fmt::Debug {
    fn name(&self) -> &str;

    /// Returns the names of the nodes that are up and keep packs on their disks; `None` while they aren't known.
    fn nodes_with_packs(&self) -> Option<Vec<String>>;

    /// Returns `true` once every node has the feature.
    fn supports(&self, feature: Feature) -> bool;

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
