//! Python guests: `tests/guests/python/<world>/app.py` becomes `python-<world>.wasm`. The guests under `python-wasi`
//! keep their WASI imports, like those of a user who does not know the flag `--stub-wasi`.

use anyhow::Result;

use super::{entries, stamp::Guest, stem};
use crate::{context::Context, parts::Parts, setup::python};

/// Builds the guests that are new or have changed.
pub(super) fn build(context: &Context, parts: &Parts) -> Result<()> {
    for (kind, flags) in [("python", &["--stub-wasi"] as &[&str]), ("python-wasi", &[])] {
        for folder in entries(&context.source("tests/guests").join(kind)) {
            let name = format!("{kind}-{}", stem(&folder));
            if !folder.join("app.py").is_file() || !parts.has_guest(&name) {
                continue;
            }
            let inputs = [folder.clone(), context.source("tests/tools/python/requirements.txt")];
            let guest = Guest { name, inputs: &inputs };
            guest.build(context, |scratch| {
                let mut command = python::componentize(context);
                command.arg("-d").arg(context.source("wit")).args(["-w", &stem(&folder), "componentize"]).args(flags);
                command.arg("-p").arg(&folder).arg("app").arg("-o").arg(scratch.join("out.wasm")).current_dir(scratch);
                Ok(command)
            })?;
        }
    }
    Ok(())
}
