package executor

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// sliceStages deals hosts, in the order of their names, to at most n slices. hosts are those that
// the plays name within the limit, without the held ones.
func sliceStages(hosts []string, n int) []model.Stage {
	hosts = slices.Compact(slices.SortedFunc(slices.Values(hosts), runindex.CompareNames))
	stages := make([]model.Stage, min(n, len(hosts)))
	for i := range stages {
		stages[i] = model.Stage{Kind: model.StageSlice, Name: fmt.Sprintf("Slice %d of %d", i+1, len(stages)), State: model.StageNotStarted}
		for at := i; at < len(hosts); at += len(stages) {
			stages[i].Hosts = append(stages[i].Hosts, hosts[at])
		}
	}
	return stages
}
