//! Tests of what stays on a node after `init` or a join: its unit or manifest, and its journal.

mod founding;
mod large_copy;
mod leave;
mod machine;
mod recover;
mod replace;
mod restarts;
