package wire

// BaselineModule is the agent's module that notes what works on a host, and later checks that it
// still does. It changes nothing.
const BaselineModule = "volant.fleet.baseline"
