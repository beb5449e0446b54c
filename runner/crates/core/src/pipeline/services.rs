//! The services that a run uses: the cluster, the plugins and the receiver of events.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use crate::cluster::Cluster;
use crate::event::EventSink;
use crate::message::{Message, Renderer};
use crate::ports::{Backups, JoinLock, Platform, PolicyEngine};

/// What every run uses outside the pipeline. Only a join also has a launcher.
#[derive(Clone)]
pub struct Services {
    /// The cluster whose members change.
    pub cluster: Arc<dyn Cluster>,
    /// Where the database is backed up before the members change. `None` if no backup is wanted.
    pub backups: Option<Arc<dyn Backups>>,
    /// The lock that lets only one run join at a time.
    pub lock: Arc<dyn JoinLock>,
    /// The policy. The run replaces it with each refresh.
    pub policy: Arc<dyn PolicyEngine>,
    /// Renders the events that notifiers get.
    pub outside_renderer: Arc<dyn Renderer>,
    /// Where this node notes when it first saw a change that the history lacks, if anywhere.
    pub first_seen_file: Option<PathBuf>,
    /// How many warnings the operator has seen, also before the run began.
    pub shown_warnings: Arc<AtomicUsize>,
    /// The platform that the members run on, or `None` if none is known.
    pub platform: Option<Arc<dyn Platform>>,
    /// The receiver of all events.
    pub sink: Arc<dyn EventSink<Message>>,
}
