//! How this node's member is started, and how its runs reach the cluster.

use std::sync::Arc;

use runner_core::cluster::Member;
use runner_core::message::Message;
use runner_core::pipeline::{Journal, JournalState, RunPlan};
use runner_core::ports::DataDir;
use runner_core::{Failure, message, runner};
use runner_kubeadm::successor::proof::OwedProof;
use runner_launch::MemberConfig;
use runner_tls::ClientTls;
use tempfile::TempDir;

use crate::connection::client::{Client, ClientSettings, Login};
use crate::connection::trust::Trust;
use crate::host::Host;
use crate::member::launcher::ChosenLauncher;
use crate::run::settings::RunSettings;
use crate::state::MemberState;

/// The set-up of this node's member. The journal keeps it, so that `resume` and `rollback` need no arguments.
#[derive(Clone, Debug)]
pub struct MemberSetup {
    pub trust: Trust,
    pub launcher: ChosenLauncher,
    /// The settings that its join began with. They are empty for a member that has not joined with runner.
    pub run: RunSettings,
    /// Whether another tool has written the member's unit or manifest, so that runner never writes one.
    pub is_adopted: bool,
    /// The members that a restore by hand has left behind. The restored data no longer lists them, and each start asks them.
    pub left_behind: Vec<Member>,
    /// The proof of this node that must come before the replaced member leaves.
    pub node_proof: Option<OwedProof>,
    /// The certificates of a check on a node that has none yet.
    pub certificates: Option<Certificates>,
}

/// Certificates that exist only for a check.
#[derive(Clone, Debug)]
pub struct Certificates {
    /// Removed with the last copy of this.
    pub folder: Arc<TempDir>,
    /// The files with which the member will connect to the others, or `None` if it uses no TLS for that.
    pub peer: Option<ClientTls>,
}

impl MemberSetup {
    /// Creates the set-up of a member that was started without a join: without plugins and without Kubernetes.
    pub fn of(trust: Trust, launcher: ChosenLauncher) -> Self {
        Self {
            trust,
            launcher,
            run: RunSettings::default(),
            is_adopted: false,
            left_behind: Vec::new(),
            node_proof: None,
            certificates: None,
        }
    }

    /// Like [`Self::of_state`], for a run that goes on: its plugins get the components and the settings that are kept beside the journal.
    pub(crate) fn of_unfinished(
        journal: &Journal,
        state: &MemberState,
        warn: impl Fn(&str),
    ) -> Result<(RunPlan, Self), Failure> {
        let (plan, mut setup) = Self::of_state(journal.state())?;
        setup.run.policy.restore_files(state.folder(), warn);
        Ok((plan, setup))
    }

    /// Returns the plan and the set-up that the journal's run began with.
    pub(crate) fn of_state(state: &JournalState) -> Result<(RunPlan, Self), Failure> {
        let beginning = state.require_beginning()?;
        Ok((beginning.plan.clone(), Self::decode(&beginning.setup)?))
    }

    /// Opens a journal for a new run: see [`MemberState::fresh_journal`].
    ///
    /// # Errors
    ///
    /// Also fails if the unfinished run of another member on this node has the same data directory: the two would remove
    /// each other's files.
    pub(crate) fn fresh_journal(&self, state: &MemberState) -> Result<Journal, Failure> {
        self.has_own_data_dir(&state.others())?;
        state.fresh_journal()
    }

    fn has_own_data_dir(&self, others: &[MemberState]) -> Result<(), Failure> {
        let Some(data_dir) = self.launcher.member().map(|member| &member.data_dir) else { return Ok(()) };
        for other in others {
            // A journal that cannot be read says nothing about this member.
            let Ok(Some(seen)) = other.peek() else { continue };
            let Ok((plan, its)) = Self::of_state(&seen.state) else { continue };
            if !seen.state.unfinished() || its.launcher.member().is_none_or(|member| member.data_dir != *data_dir) {
                continue;
            }
            let name = &plan.name;
            let text = format!("{} belongs to the unfinished join of {name} on this node", data_dir.display());
            return Err(Failure::bad_input(text).hint(match seen.busy {
                true => Message::from("wait until that join has ended, or choose another --data-dir"),
                false => message!(
                    "undo that join with {}, or go on with {}",
                    runner!(Rollback, "--name", name),
                    runner!(Resume, "--name", name)
                ),
            }));
        }
        Ok(())
    }

    /// Creates a client of the cluster. If runner starts the member, it also tries the peer ports as that member. Another
    /// program may start it on a machine that reaches other ports than this one.
    pub fn connect(&self, host: &dyn Host) -> Result<Client, Failure> {
        let peer_tls = match &self.certificates {
            Some(certificates) => certificates.peer.clone(),
            None => self.launcher.as_peer(),
        };
        let is_new_member = self.launcher.member().is_some_and(MemberConfig::connects_as_usual);
        host.get_backend().create_client(ClientSettings {
            trust: &self.trust,
            login: Login::Required,
            peer_tls,
            is_new_member,
        })
    }

    /// Creates a client for what needs no quorum: no user of etcd's needs to log in for that.
    pub(crate) fn connect_without_quorum(&self, host: &dyn Host) -> Result<Client, Failure> {
        let peer_tls = self.launcher.as_peer();
        host.get_backend().create_client(ClientSettings { peer_tls, ..ClientSettings::new(&self.trust, Login::Optional) })
    }

    /// Removes the remains of the unfinished copy of the run in this state, with the data directory if that was made for
    /// it. Returns whether there were any.
    pub(crate) fn discard_copy(&self, state: &JournalState) -> std::io::Result<bool> {
        let made = state.copy_intended == Some(DataDir::Absent) && !state.start_intended;
        self.launcher.own_data_dir().map_or(Ok(false), |data_dir| runner_launch::discard_copy(data_dir, made))
    }
}
