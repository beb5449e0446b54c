//! What every other module uses: errors, messages, the words of the output, the clock and files. It knows nothing of etcd's API.

pub mod clock;
pub mod code;
pub mod human;
pub mod invisible;
pub mod lockable_file;
pub mod message;
pub mod overload;
pub mod owned;
pub mod private_folder;
pub mod terms;
pub mod text;
pub mod url;
pub mod user_file;
pub mod whole_file;

pub(crate) mod failure;
pub(crate) mod finding;
pub(crate) mod problem;
