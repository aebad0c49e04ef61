//! The nodes of the cluster, as the domain sees them.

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

    /// Returns `false` if it is known that no node takes executions.
    fn has_runner(&self) -> bool {
        true
    }

    /// Returns `true` if a node that is up has the role `runner` and a Python.
    fn has_python_runner(&self) -> bool {
        false
    }
}
