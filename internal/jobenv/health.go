package jobenv

// Baseline is the environment variable that makes a run check the baseline of its hosts, as
// --verify and --drain do.
const Baseline = "VOLANT_BASELINE"

// Drained is the environment variable that names, one per line, the hosts that earlier runs have
// left drained. Without it, a run with --drain searches its own records for them.
const Drained = "VOLANT_DRAINED"
