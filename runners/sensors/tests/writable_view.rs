//! A sensor can write beside its file, but can't change what runs later.

use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use serde_json::json;

use crate::bed::{Bed, LONG};

/// An interpreter that every user can run.
const PYTHON: &str = "/usr/bin/python3";

const SENSOR: &str = "
import helper
def works(function, *args):
    try: function(*args)
    except OSError: return False
    return True
class S(Rest, Sensor):
    def run(self):
        here = os.path.dirname(os.path.realpath(__file__))
        code = [__file__, helper.__file__]
        changes = [works(open, file, 'a') or works(os.remove, file) for file in code]
        self.send(here=here, gid=os.getgid(), seen=[helper.A, works(os.mkdir, here + '/clones'), any(changes)])
        threading.Event().wait()
";

/// Reports the checks in its pack whenever they change. It also plants a link where the pack later gets a folder.
const WALKER: &str = "
import pathlib, sys, time
here = os.path.dirname(__file__)
sys.path.append(os.path.join(here, '../../common/lib'))
import shared
class S(Rest, Sensor):
    def run(self):
        open(here + '/state/cursor', 'w').close()
        os.symlink(here + '/state', here + '/added')
        globbed = sorted(path.read_text() for path in pathlib.Path(here).rglob('*.sql'))
        known = None
        while True:
            found = sorted(name for _, _, names in os.walk(here + '/..') for name in names if name.endswith('.sql'))
            if found != known:
                self.send(seen=[shared.A, globbed, found])
            known = found
            time.sleep(0.02)
";

async fn bed_as_nobody() -> Option<Bed> {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return None;
    }
    if !Path::new(PYTHON).exists() {
        reference::skip(reference::Missing::Program(PYTHON));
        return None;
    }
    let as_nobody = |options: &mut sensors::SensorOptions| {
        options.python.user = Some("nobody".to_owned());
        options.python.interpreter = Some(PYTHON.into());
    };
    let bed = Bed::with(|store| store, as_nobody).await?;
    std::fs::set_permissions(bed.directory.path(), PermissionsExt::from_mode(0o755)).unwrap();
    Some(bed)
}

#[tokio::test(flavor = "multi_thread")]
async fn sensor_walks_its_pack_and_imports_from_a_neighbor() {
    let Some(bed) = bed_as_nobody().await else { return };
    let folder = bed.pack("p").join("sensors");
    let write = |path: &str, text: &str| {
        std::fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
        std::fs::write(folder.join(path), text).unwrap();
    };
    write("../../common/lib/shared.py", "A = 1");
    for path in ["checks/db/disk.sql", "../etc/all.sql", "private/hidden.sql", "state/old"] {
        write(path, "select");
    }
    for (name, mode) in [("private", 0o700), ("state", 0o777)] {
        std::fs::set_permissions(folder.join(name), PermissionsExt::from_mode(mode)).unwrap();
    }
    bed.add_sensor("S", WALKER, json!({})).await;
    bed.own("p.S", 1, LONG);
    assert_eq!(bed.events(1).await[0]["seen"], json!([1, ["select"], ["all.sql", "disk.sql"]]));
    assert!(folder.join("state/cursor").exists());

    write("added/planted", "");
    write("checks/load.sql", "new");
    assert_eq!(bed.events(2).await[1]["seen"], json!([1, ["select"], ["all.sql", "disk.sql", "load.sql"]]));
    std::fs::remove_dir_all(folder.join("checks/db")).unwrap();
    assert_eq!(bed.events(3).await[2]["seen"][2], json!(["all.sql", "load.sql"]));
    assert!(!folder.join("state/planted").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn files_beside_a_sensor_last_as_long_as_its_process() {
    let Some(bed) = bed_as_nobody().await else { return };
    let folder = bed.pack("p").join("sensors");
    std::fs::write(folder.join("helper.py"), "A = 1").unwrap();
    bed.add_sensor("S", SENSOR, json!({})).await;
    bed.own("p.S", 1, LONG);
    let first = bed.events(1).await.remove(0);
    assert_eq!(first["seen"], json!([1, true, false]));
    let view = Path::new(first["here"].as_str().unwrap());
    let found = view.metadata().unwrap();
    assert_eq!((found.uid(), json!(found.gid()), found.mode() & 0o007), (0, first["gid"].clone(), 0));
    assert!(!folder.join("clones").exists());

    // New code still restarts the sensor, which can create the same directory again.
    let replace_helper = |text: &str| {
        std::fs::write(folder.join("new"), text).unwrap();
        std::fs::rename(folder.join("new"), folder.join("helper.py")).unwrap();
    };
    replace_helper("A = 2");
    assert_eq!(bed.events(2).await[1]["seen"], json!([2, true, false]));
    bed.until("the first view is deleted", async || (!view.exists()).then_some(())).await;

    // A folder that the operator has made writable is used as it is.
    std::fs::set_permissions(&folder, PermissionsExt::from_mode(0o1777)).unwrap();
    replace_helper("A = 3");
    bed.events(3).await;
    assert!(folder.join("clones").is_dir());
}
