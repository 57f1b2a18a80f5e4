package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
)

// debugProfile writes cpu.pprof, heap.pprof and counts.json to the directory VOLANT_DEBUG_PROFILE,
// for developers. The returned function ends the measurement.
func debugProfile() (stop func()) {
	dir := os.Getenv("VOLANT_DEBUG_PROFILE")
	if dir == "" {
		runtime.MemProfileRate = 0
		return func() {}
	}
	_ = os.Unsetenv("VOLANT_DEBUG_PROFILE") // child processes would overwrite the files
	cpu, err := os.Create(filepath.Join(dir, "cpu.pprof"))
	if err == nil {
		err = pprof.StartCPUProfile(cpu)
	}
	return func() {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		pprof.StopCPUProfile()
		counts, _ := json.Marshal(map[string]uint64{"allocations": stats.Mallocs, "bytes": stats.TotalAlloc}) // numbers can be encoded
		heap, heapErr := os.Create(filepath.Join(dir, "heap.pprof"))
		err = errors.Join(err, heapErr, pprof.WriteHeapProfile(heap), heap.Close(), cpu.Close(), os.WriteFile(filepath.Join(dir, "counts.json"), counts, 0o600))
		if err != nil {
			fmt.Fprintln(os.Stderr, "volant: writing the profile:", err)
		}
	}
}
