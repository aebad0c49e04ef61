//! The cordons of `--hold`.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use model::{Cordon, NodeReport, NodeState, Timestamp};
use store::{Query, Store, StoreExt};

/// Returns the names of the nodes that have used a store.
pub async fn known_nodes(store: &dyn Store) -> Result<BTreeSet<String>> {
    let reports = store.find_all::<NodeReport>(&Query::all()).await?.into_iter().map(|report| report.doc.node);
    let states = store.find_all::<NodeState>(&Query::all()).await?.into_iter().map(|state| state.doc.node);
    Ok(reports.chain(states).collect())
}

/// Cordons nodes in the store on which they will start. Fails unless it then shows all of these cordons.
pub async fn write(store: &dyn Store, nodes: &BTreeSet<String>, now: Timestamp) -> Result<()> {
    for node in nodes {
        let id = Cordon::derive_id(node);
        store.insert_or_ignore(&Cordon { id, node: node.clone(), user: "squall restore".to_owned(), at: now }).await?;
        ensure!(store.read::<Cordon>(id).await?.is_some(), "the cordon of node {node} wasn't stored");
    }
    Ok(())
}
