package compare

// gapReason is why a result does not count as the same under both engines.
type gapReason uint8

const (
	noGap gapReason = iota
	reasonCheckMode
	reasonStrict
	reasonWrites
	reasonNestedFile
	reasonVarsFrom
	reasonReadOnly
	reasonAsync
	reasonRetries
	reasonFailed
	reasonUnreachable
	reasonGroups
	reasonVaries
	reasonUnreadable
	reasonIncomplete
	reasonNoContent
	reasonEnded
	reasonDepends
	reasonOutdated
	reasonOwnResult
	reasonDiffers
	reasonUnreached
	reasonAnyVariable
	reasonController
	reasonCondition
	reasonCache
	reasonRandom
	reasonInconclusive
	reasonHostState
	reasonSample
	reasonHostList
	reasonInclude
	reasonRescue
	reasonBlock
	reasonMayStop
	reasonHandler
	reasonMeta
	reasonPlay
	reasonInventory
	reasonAccepted
	reasonOtherOwner
	reasonKeyLink
	reasonStartLimit
	reasonShallowTag
)

var gapReasonTexts = [...]string{
	reasonCheckMode:    "Check mode skips the task. Its arguments were compared.",
	reasonStrict:       "The task would ignore check mode, run an action plugin or pause, so it did not run. Its arguments were compared.",
	reasonWrites:       "With these arguments, the module can change this host in check mode, so it did not run. Its arguments were compared.",
	reasonNestedFile:   "The directory has subdirectories and only one file. In a real run, ansible-core before 2.20.2 can report ok and notify no handler, where Volant reports changed.",
	reasonVarsFrom:     "Hosts that were left out may name another vars_from. ansible-core would give them the file of the first host. Use --limit all.",
	reasonReadOnly:     "The command only reads, and --run-read-only would run it. Its arguments were compared.",
	reasonAsync:        "The task has async, which check mode does not support. Its arguments were compared.",
	reasonRetries:      "A real run would repeat the task, or fail at its until.",
	reasonFailed:       "The task fails under both engines.",
	reasonUnreachable:  "The host is unreachable.",
	reasonGroups:       "The task may put hosts that were left out into other groups. Use --limit all.",
	reasonVaries:       "A value differs between two runs of Volant.",
	reasonUnreadable:   "A value cannot be represented in JSON.",
	reasonIncomplete:   "An engine has not reported all keywords of the task.",
	reasonNoContent:    "Neither a checksum nor a diff shows what the task would write. Its arguments were compared.",
	reasonEnded:        "The run of one engine ended before this task.",
	reasonDepends:      "The task uses the result of a task that did not run.",
	reasonOutdated:     "The task uses a result or fact that earlier changes may alter in a real run.",
	reasonOwnResult:    "The task tests its own result, which may be another one in a real run.",
	reasonDiffers:      "The task uses the result of a task that differs.",
	reasonUnreached:    "The task uses a variable that a real run may set differently, because it reaches other tasks.",
	reasonAnyVariable:  "An earlier task that was not compared, such as an include_vars, may set any variable of the task.",
	reasonController:   "The task reads from the controller, which earlier tasks may change in a real run.",
	reasonCondition:    "The task depends on ansible_check_mode or ansible_diff_mode.",
	reasonCache:        "A real run may take a variable of the task from the fact cache, which was not used. With --flush-cache, runs with an empty cache are compared.",
	reasonRandom:       "The task uses the time or a random value.",
	reasonInconclusive: "The engines differ, but possibly only over a value that a real run does not have, such as the result of a skipped command.",
	reasonHostState:    "An earlier task that differs or was not compared may leave the host in another state under each engine.",
	reasonSample:       "The task uses the variables or the number of hosts that were left out. Use --limit all.",
	reasonHostList:     "The task uses the list of active hosts, which failures may change in a real run.",
	reasonInclude:      "The include of the task was not compared.",
	reasonRescue:       "The failure that leads to this rescue section may not occur in a real run.",
	reasonBlock:        "An earlier task may fail under one engine only, and a rescue section may then run in place of this task.",
	reasonMayStop:      "The check runs match, but an earlier task or handler that differs or was not compared may stop one engine before this task.",
	reasonHandler:      "No task that was compared has notified the handler.",
	reasonMeta:         "An earlier meta task may end the play in a real run.",
	reasonPlay:         "The hosts or batches of the play may be others in a real run.",
	reasonInventory:    "An earlier add_host or group_by was not compared.",
	reasonAccepted:     "The task uses the result of a task with an accepted difference.",
	reasonOtherOwner:   "The task replaces a file of another user. If it cannot keep the owner, Volant gives the file mode 0600, and ansible-core another. Set mode.",
	reasonKeyLink:      "The key file or its directory is a symbolic link, which Volant may refuse in a real run. Set follow to use it.",
	reasonStartLimit:   "The unit has hit its start limit. In a real run, Volant may wait and start it where ansible-core fails.",
	reasonShallowTag:   "The task updates a shallow clone. If version is a tag, ansible-core may fail in a real run where Volant updates it.",
}

// String returns the sentence of the reports.
func (r gapReason) String() string { return gapReasonTexts[r] }

// at returns the gap of a result with this reason.
func (r gapReason) at(l Location) Gap { return Gap{Location: l, Reason: r.String(), cause: r} }

// missReason is why neither run has reached a task.
type missReason uint8

const (
	noMiss missReason = iota
	missHandler
	missRescue
	missInclude
	missStopped
	missNoHosts
	missPlay
	missSample
	missEnded
	missBatches
	missPassed
	missUnknown
	missUnloaded
	missTags
	missStart
)

var missReasonTexts = [...]string{
	missHandler:  "Nothing notified the handler in check mode.",
	missRescue:   "No failure in check mode led to this task of a rescue section.",
	missInclude:  "The include of the task was skipped, or named another file or role.",
	missStopped:  "The host stopped before the task.",
	missNoHosts:  "The play has no hosts.",
	missPlay:     "The play has no hosts in check mode, but may have some in a real run.",
	missSample:   "The task was skipped, but may run on hosts that were left out. Use --limit all.",
	missEnded:    "The run ended before the task.",
	missBatches:  "The play ended before its last batch of hosts.",
	missPassed:   "The host left the block, role or play before the task.",
	missUnknown:  "The tasks of this include are unknown: only a run that reaches it can resolve its name.",
	missUnloaded: "The tasks of this include or play are unknown: they could not be loaded.",
	missTags:     "Tags exclude the task.",
	missStart:    "The task comes before that of --start-at-task.",
}

// String returns the sentence of the reports.
func (r missReason) String() string { return missReasonTexts[r] }

// hidesTasks reports whether the reason is about an include or play whose tasks are not known.
func (r missReason) hidesTasks() bool { return r == missUnknown || r == missUnloaded }
