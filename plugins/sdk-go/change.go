package plugin

// Operations, as [Change.Operation] has them. New ones may appear in any release.
const (
	OperationJoin    = "join"
	OperationReplace = "replace"
	OperationPromote = "promote"
	OperationRemove  = "remove"
)

// Who began a run, as [Change.Initiator] has it.
const (
	InitiatorOperator = "operator"
	InitiatorWatcher  = "watcher"
)

// Change is a change of the members.
type Change struct {
	Operation string
	// The run's id.
	Run       string
	Initiator string
	// The run's labels, from --label.
	Labels map[string]string
	// The member that joins or is promoted; nil in a removal.
	Joining *Participant
	// The member that is removed or replaced; nil if there is none.
	Leaving *Participant
	// Whether that member leaves because it is down.
	LeavingIsLost bool
	// The voters as they will be if the run succeeds.
	VotersAfter []Participant
	// Why the operator overrides the policy; empty if it is obeyed.
	OverrideReason string
}

// Participant is a member that is in the cluster before or after the change.
type Participant struct {
	// Its member id; empty before it has been added.
	ID   string
	Name string
	// The labels of its Node. Those of the member that joins include the run's labels.
	Labels map[string]string
}

// CurrentChange returns the change that the call is about; false if it is about none, like the news of a lost voter.
func CurrentChange() (Change, bool) { return readChange() }
