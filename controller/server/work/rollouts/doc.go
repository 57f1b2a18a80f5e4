// Package rollouts drives pipelines: rollouts, steps and slices. Package pipeline makes the
// decisions.
//
// Every server drives every open pipeline. Each event is stored by compare-and-set, together with
// the request that it adds, so it counts once whichever servers see it and whenever they stop.
//
// A pipeline has no process. Package dispatch stores it when it claims its request, and its waves,
// slices, steps and undos are further requests, with Options.Parent. A wave or a slice inherits the
// approval of the pipeline. A step is subject to the rules of its own job. The pipeline's request
// is closed in the transaction that ends the pipeline.
//
// Stages are prepared, departures are found and gates are evaluated in the background, and a change
// of the pipeline cancels that work.
//
// Package waves divides the hosts, promgate evaluates the gates, and holds keeps the job off the
// hosts after a failed gate. Users act through [Service.Act].
package rollouts
