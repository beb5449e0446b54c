//! Gets a node's signed policies: from its store, from the registry, or from a bundle.

use std::path::PathBuf;

use runner_config::policy::Spec;
use runner_config::trust::TrustEntry;
use runner_core::cluster::policy_keys::{StoredPolicy, refuse_stored};
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem, message};
use runner_supply::{Bundle, PolicyBundle, ProgressFn, Reference, SignedPolicy, Store, SupplyError, UnverifiedPolicy};

use super::conversion::{convert, refuse_banned};
use super::node_trust::{NodeTrust, describe_access, read_key};
use super::obstacle::{Obstacle, describe_missing_secrets};
use crate::cluster_policies::{Carrier, ClusterPolicy, parse_stored};
use crate::defaults::Defaults;
use crate::store::{StoreFolder, list_usual_state_dirs, prune};
use crate::stored_set::Unusable;

/// A node's trust and its store.
pub struct PolicySupply {
    pub(crate) trust: NodeTrust,
    store: Result<PathBuf, Problem>,
    /// Where runs may need old components.
    state_dirs: Vec<PathBuf>,
}

/// A signed policy that this node may obey, and whose components are in its store.
pub struct Obtained {
    pub policy: ClusterPolicy,
    /// Names the secrets that the node still lacks for the policy's plugins.
    pub missing_secrets: Option<String>,
    signed: SignedPolicy,
    store: Store,
}

/// What the key of a signed policy says. None of it is verified.
struct Claim<'a> {
    stored: &'a StoredPolicy,
    reference: Reference,
    spec: Spec,
}

impl PolicySupply {
    /// Reads the node's trust entries.
    pub fn new(store: &StoreFolder, defaults: &Defaults) -> Self {
        let store = store.locate(defaults).map_err(|failure| failure.problem);
        Self { trust: NodeTrust::read(defaults), store, state_dirs: list_usual_state_dirs(defaults) }
    }

    /// Reads a policy that the cluster stores. Sends no request, and writes nothing.
    pub fn read_stored(&self, stored: &StoredPolicy) -> Result<(ClusterPolicy, Option<String>), Unusable> {
        let Some(claim) = Claim::read(stored)? else { return Ok((ClusterPolicy::read_unsigned(stored)?, None)) };
        let obtained = claim.confirm(self.read_kept(&claim.reference))?;
        Ok((obtained.policy, obtained.missing_secrets))
    }

    /// Does the same, but fetches a signed policy that the store lacks.
    pub async fn obtain_stored(&self, stored: &StoredPolicy, progress: ProgressFn<'_>) -> Result<ClusterPolicy, Unusable> {
        let Some(claim) = Claim::read(stored)? else { return Ok(ClusterPolicy::read_unsigned(stored)?) };
        Ok(claim.confirm(self.obtain(&claim.reference, progress).await)?.policy)
    }

    /// Returns a policy from the store, or else fetches it. A tag is always resolved at the registry.
    pub async fn obtain(&self, reference: &Reference, progress: ProgressFn<'_>) -> Result<Obtained, Obstacle> {
        match self.read_kept(reference) {
            Err(Obstacle::NotKept { .. }) => self.fetch(reference, progress).await,
            kept => kept,
        }
    }

    /// Does the same for a policy that an operator has named, and says what to do if that fails.
    pub async fn obtain_named(&self, reference: &Reference, progress: ProgressFn<'_>) -> Result<Obtained, Failure> {
        let obtained = self.obtain(reference, progress).await.map_err(|obstacle| {
            let mut failure = obstacle.explain(reference);
            if failure.outcome == Outcome::Unreachable && reference.digest.is_none() {
                let offer =
                    |kept: Reference| message!("this machine has {kept}; with that whole reference, it needs no registry");
                failure.hints.splice(0..0, self.list_kept_with_tag(reference).into_iter().map(offer));
            }
            failure
        })?;
        obtained.signed.touch(&obtained.store);
        prune(&obtained.store, &self.state_dirs);
        Ok(obtained)
    }

    /// Lets the store keep the policies with these references, and drop what the cluster had before. `cluster` is its name
    /// in a watcher's list.
    pub(crate) fn keep_only(&self, cluster: Option<&str>, artifacts: &[String]) {
        let Ok(Ok(Some(store))) = self.locate_store().map(|path| Store::open(&path)) else { return };
        let manifests = artifacts.iter().filter_map(|artifact| artifact.parse::<Reference>().ok()?.digest);
        // A store that cannot be written to drops no file either.
        if store.keep_policies(cluster, manifests.collect()).unwrap_or(false) {
            prune(&store, &self.state_dirs);
        }
    }

    /// Lists the versions that the store has under this reference's tag. Only the registry knows which one has the tag today.
    fn list_kept_with_tag(&self, reference: &Reference) -> Vec<Reference> {
        let Ok(Ok(Some(store))) = self.locate_store().map(|path| Store::open(&path)) else { return Vec::new() };
        let mut kept = UnverifiedPolicy::list_references(&store, reference);
        kept.retain(|kept| kept.tag == reference.tag);
        kept
    }

    /// Verifies the policy of a bundle as if it came from its registry, and puts the policy into the store.
    pub fn install(&self, bundle: &PolicyBundle) -> Result<Obtained, Failure> {
        let reference = bundle.policy.read_reference()?;
        let install = || {
            let (signed, entry) = self.verify(&bundle.policy, &reference)?;
            let obtained = self.admit(signed, entry, self.create_store()?)?;
            bundle.install(&obtained.signed, &obtained.store).map_err(|error| Obstacle::OfNode(error.into()))?;
            prune(&obtained.store, &self.state_dirs);
            Ok(obtained)
        };
        install().map_err(|obstacle: Obstacle| obstacle.explain(&reference))
    }

    fn read_kept(&self, reference: &Reference) -> Result<Obtained, Obstacle> {
        let entries = self.list_entries(reference)?;
        let not_kept = || Obstacle::NotKept { secrets_dir: entries[0].secrets_dir.clone(), error: None };
        let of_store = |error: SupplyError| Obstacle::OfNode(error.into());
        let manifest = reference.digest.ok_or_else(not_kept)?;
        let store = Store::open(&self.locate_store()?).map_err(of_store)?.ok_or_else(not_kept)?;
        let kept = UnverifiedPolicy::read(&store, &manifest).map_err(of_store)?.ok_or_else(not_kept)?;
        let (signed, entry) = match self.verify(&kept, reference) {
            // The registry may have a signature by the key that the node trusts today.
            Err(Obstacle::Rejected(_)) => return Err(not_kept()),
            verified => verified?,
        };
        if !signed.list_missing(&store).map_err(of_store)?.is_empty() {
            return Err(not_kept());
        }
        self.admit(signed, entry, store)
    }

    /// Returns the policy with the first entry whose key has signed it.
    fn verify(&self, policy: &UnverifiedPolicy, reference: &Reference) -> Result<(SignedPolicy, &TrustEntry), Obstacle> {
        let mut obstacle = self.describe_no_entry();
        for entry in self.list_entries(reference)? {
            match policy.verify(reference, &read_key(entry).map_err(Obstacle::OfNode)?) {
                Ok(signed) => return Ok((signed, entry)),
                Err(error) => obstacle = Obstacle::of_error(error, &entry.secrets_dir),
            }
        }
        Err(obstacle)
    }

    async fn fetch(&self, reference: &Reference, progress: ProgressFn<'_>) -> Result<Obtained, Obstacle> {
        let store = self.create_store()?;
        let mut obstacle = self.describe_no_entry();
        progress(&format!("fetching {reference}"));
        for entry in self.list_entries(reference)? {
            let key = read_key(entry).map_err(Obstacle::OfNode)?;
            match Box::pin(SignedPolicy::fetch(reference, &describe_access(entry), &key, &store, progress)).await {
                Ok(signed) => return self.admit(signed, entry, store),
                Err(error @ (SupplyError::NotSigned { .. } | SupplyError::BadSignature { .. })) => {
                    obstacle = Obstacle::of_error(error, &entry.secrets_dir);
                }
                Err(error) => return Err(Obstacle::of_error(error, &entry.secrets_dir)),
            }
        }
        Err(obstacle)
    }

    fn admit(&self, signed: SignedPolicy, entry: &TrustEntry, store: Store) -> Result<Obtained, Obstacle> {
        self.check_ban(&signed.reference)?;
        let policy = convert(&signed, entry, &self.trust, &store).map_err(Obstacle::Rejected)?;
        let missing_secrets = describe_missing_secrets(&policy.spec, &entry.secrets_dir);
        Ok(Obtained { policy, missing_secrets, signed, store })
    }

    /// Lists the entries that allow a request for this reference. There is at least one.
    fn list_entries(&self, reference: &Reference) -> Result<Vec<&TrustEntry>, Obstacle> {
        let entries = self.trust.list_entries(reference).map_err(Obstacle::OfNode)?;
        self.check_ban(reference)?;
        if entries.is_empty() { Err(self.describe_no_entry()) } else { Ok(entries) }
    }

    fn check_ban(&self, reference: &Reference) -> Result<(), Obstacle> {
        match reference.digest.map(|digest| digest.to_string()) {
            Some(digest) if self.trust.is_banned(&digest) => Err(Obstacle::Rejected(refuse_banned(&digest))),
            _ => Ok(()),
        }
    }

    fn describe_no_entry(&self) -> Obstacle {
        Obstacle::NoEntry { file: self.trust.file.clone() }
    }

    fn locate_store(&self) -> Result<PathBuf, Obstacle> {
        self.store.clone().map_err(Obstacle::OfNode)
    }

    fn create_store(&self) -> Result<Store, Obstacle> {
        Store::create(&self.locate_store()?).map_err(|error| Obstacle::OfNode(error.into()))
    }
}

impl Obtained {
    /// Returns where the policy is, with the digest of its manifest.
    pub fn get_reference(&self) -> &Reference {
        &self.signed.reference
    }

    /// Returns what a cluster stores of the policy.
    pub fn to_stored(&self) -> StoredPolicy {
        let document = &self.signed.document;
        let stored = StoredPolicy::new(self.policy.applied.id.clone(), document.text.clone(), document.files.clone());
        StoredPolicy { artifact: Some(self.signed.reference.to_string()), ..stored }
    }

    /// Collects the policy, its signature and its components for another node.
    pub fn to_bundle(&self) -> Result<Bundle, Failure> {
        Ok(PolicyBundle::collect(&self.signed, &self.store)?)
    }
}

impl<'a> Claim<'a> {
    /// Returns `None` for a policy without an artifact.
    fn read(stored: &'a StoredPolicy) -> Result<Option<Self>, Failure> {
        let Some(artifact) = &stored.artifact else { return Ok(None) };
        let refuse = |cause: &str| refuse_stored(&stored.id.name, cause);
        let Ok(reference @ Reference { digest: Some(_), .. }) = artifact.parse() else {
            return Err(refuse("its key does not name an artifact by its digest"));
        };
        let file = parse_stored(stored, Carrier::Artifact).map_err(|diagnostic| refuse(&diagnostic.to_string()))?;
        Ok(Some(Self { stored, reference, spec: file.policy.spec }))
    }

    /// Fails unless the node has obtained what the key claims. People read the key, so it must not show another policy.
    fn confirm(&self, obtained: Result<Obtained, Obstacle>) -> Result<Obtained, Unusable> {
        let name = &self.stored.id.name;
        match obtained {
            Ok(obtained) if obtained.to_stored().has_same_content(self.stored) => Ok(obtained),
            Ok(_) => Err(refuse_stored(name, "its key has another policy than its artifact").into()),
            Err(obstacle) => {
                let is_unfetched = matches!(obstacle, Obstacle::NotKept { error: None, .. });
                Err(Unusable { refusal: obstacle.refuse_change(name, &self.reference, &self.spec), is_unfetched })
            }
        }
    }
}
