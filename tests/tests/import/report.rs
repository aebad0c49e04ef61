//! The report and the errors say what an import has lost, left behind or not finished.

use std::fs;
use std::process::Command;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use e2e::binary;
use mongodb::bson::DateTime;

use super::old::{Old, says};

#[test]
fn retention_times_of_the_written_configuration_count() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    let long_ago = DateTime::from_system_time(SystemTime::now() - Duration::from_secs(30 * 86_400));
    old.edit_each("trigger_instance", |row| drop(row.insert("occurrence_time", long_ago)))?;
    let report = || old.import(&["--dry-run"]);
    assert!(!report()?.contains("will be deleted"));
    old.configure("[garbagecollector]\ntrigger_instances_ttl = 7\n")?;
    assert!(says(&report()?, &["will be deleted", "trigger_instances_ttl = 7d"]));
    Ok(())
}

#[test]
fn what_only_an_earlier_import_has_brought_is_listed() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    let users = fs::read_to_string(old.path().join("htpasswd"))?;
    fs::remove_file(old.path().join("htpasswd"))?;
    old.write("htpasswd", format!("{users}carol:{{SHA}}x\nbob:abJnggxhB/yWI\n"))?;
    let first = old.import(&[])?;
    assert!(says(&first, &["unusable: 1 passwords", "(bob)"]) && !first.contains("only here"), "{first}");
    assert!(says(&first, &["missing: ", " packs: ", "hello_st2"]), "{first}");

    old.write("htpasswd", users)?;
    old.edit("action", |rows| rows.retain(|row| row.get_str("ref").is_ok_and(|name| name != "keep.chain")))?;
    fs::write(old.data_dir().join("packs/keep/rules/gone.yaml"), "")?;
    let again = old.import(&[])?;
    assert!(says(&again, &["only here: 2 passwords", "(carol, bob)"]), "{again}");
    assert!(says(&again, &["only here: 1 actions", "(keep.chain)"]), "{again}");
    assert!(says(&again, &["only here: 1 files of packs", "rules/gone.yaml"]), "{again}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn content_of_system_packs_is_not_listed_for_deletion() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    old.import(&[])?;
    let _node = old.start(&[]).await?;
    let report = old.import(&["--dry-run"])?;
    assert!(!says(&report, &["only here", "chatops."]) && !says(&report, &["only here", "core."]), "{report}");
    Ok(())
}

#[test]
fn incomplete_dump_is_refused_or_reported() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    let keys = old.path().join("mongodb/st2/key_value_pair_d_b.bson");
    let (whole, compressed) = (fs::read(&keys)?, keys.with_added_extension("gz"));
    fs::write(&keys, &whole[..whole.len() - 9])?;
    let error = old.import(&[]).unwrap_err().to_string();
    assert!(error.contains("key_value_pair_d_b.bson is truncated"), "{error}");
    fs::rename(&keys, &compressed)?;
    assert!(old.import(&[]).unwrap_err().to_string().contains("gunzip"));
    assert_eq!(fs::read_dir(old.data_dir())?.count(), 0);
    fs::remove_file(compressed)?;
    assert!(says(&old.import(&[])?, &["missing: 1 collections", "key_value_pair_d_b"]));
    Ok(())
}

#[test]
fn half_of_an_import_keeps_the_node_from_starting() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    let doctor = || -> Result<String> {
        let output = Command::new(binary("squall")).args(["doctor", "--data-dir"]).arg(old.data_dir()).output()?;
        Ok(String::from_utf8(output.stdout)?)
    };
    let file = old.path().join("mongodb/st2/action_execution_d_b.bson");
    let whole = fs::read(&file)?;
    // The type of the first field of the first document.
    fs::write(&file, [&whole[..4], &[0x77], &whole[5..]].concat())?;
    let error = old.import(&[]).unwrap_err().to_string();
    assert!(error.contains("the import is incomplete") && error.contains("action_execution_d_b.bson"), "{error}");
    assert!(says(&doctor()?, &["FAIL  data", "`squall import` hasn't finished"]));
    fs::write(&file, whole)?;
    old.import(&[])?;
    assert!(!doctor()?.contains("FAIL  data"));
    Ok(())
}

#[test]
fn what_the_host_lacks_for_the_configuration_is_reported() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    old.configure("[rbac]\nenable = True\n")?;
    assert!(says(&old.import(&["--dry-run"])?, &["before the start: with RBAC"]));
    Ok(())
}
