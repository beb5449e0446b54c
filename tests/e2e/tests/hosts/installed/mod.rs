//! Tests of what stays on a node after `init` or a join: its unit or manifest, and its journal.

mod founding;
mod leave;
mod machine;
mod replace;
mod restarts;
