package plugin

import "time"

// Operations that only [HistoryEntry.Operation] has.
const (
	OperationRecover = "recover"
	OperationPolicy  = "policy"
	// Another tool has changed the members.
	OperationUnrecorded = "unrecorded"
)

// Identity is a user on a machine, as that machine has said. It proves nothing.
type Identity struct {
	User string
	// Who has called sudo; empty without sudo.
	SudoUser string
	Host     string
}

// Policy names a policy and its content.
type Policy struct {
	Name string
	// "sha256:" and 64 hexadecimal digits.
	Digest string
}

// HistoryEntry is an entry of the cluster's history.
type HistoryEntry struct {
	// New operations may appear in any release.
	Operation string
	// When the change was made, or an unrecorded one was noticed.
	Time time.Time
	// The run's id; empty if there was no run.
	Run string
	// The name of the member that the run was about; empty if there is none.
	Member string
	// Nil for an unrecorded change.
	Author *Identity
	// Empty for an unrecorded change.
	Initiator string
	// The run's labels.
	Labels map[string]string
	// The policies of the run. For a change of policies: the new ones.
	Policies []Policy
	// Why the operator overrode the policy; empty if it was obeyed.
	OverrideReason string
	// How the run ended; empty if it is unfinished or unrecorded.
	Outcome string
	// Whether a member has got or lost a vote. False for a standby, an undone join and a change of policies.
	HasChangedVoters bool
}

// Author returns who runs the command; false if that is not known. It needs a runner with contract 0.1.3.
func Author() (Identity, bool) { return readAuthor() }

// Policies returns the policies of the run. For a change of policies, it returns those that have come, or else those that
// have gone. It needs a runner with contract 0.1.3.
func Policies() []Policy { return readPolicies() }

// History returns the newest 20 entries that have changed the voters and the newest 20 others, oldest first, without this
// run's own. It needs a runner with contract 0.1.3.
//
// An error says why the history is not known. Never treat that as an empty history.
func History() ([]HistoryEntry, error) { return readHistory() }
