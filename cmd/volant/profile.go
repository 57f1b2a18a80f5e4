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
// for developers. Profiling allocates, so VOLANT_DEBUG_COUNTS names a file for the counts alone.
// The returned function ends the measurement.
func debugProfile() (stop func()) {
	dir := os.Getenv("VOLANT_DEBUG_PROFILE")
	if dir == "" {
		runtime.MemProfileRate = 0
		file := os.Getenv("VOLANT_DEBUG_COUNTS")
		if file == "" {
			return func() {}
		}
		_ = os.Unsetenv("VOLANT_DEBUG_COUNTS") // child processes would overwrite the file
		return func() {
			if err := writeCounts(file); err != nil {
				fmt.Fprintln(os.Stderr, "volant: writing the counts:", err)
			}
		}
	}
	_ = os.Unsetenv("VOLANT_DEBUG_PROFILE") // child processes would overwrite the files
	cpu, err := os.Create(filepath.Join(dir, "cpu.pprof"))
	if err == nil {
		err = pprof.StartCPUProfile(cpu)
	}
	return func() {
		err = errors.Join(err, writeCounts(filepath.Join(dir, "counts.json")))
		pprof.StopCPUProfile()
		runtime.GC() // the heap profile ends with the last collection
		heap, heapErr := os.Create(filepath.Join(dir, "heap.pprof"))
		err = errors.Join(err, heapErr, pprof.WriteHeapProfile(heap), heap.Close(), cpu.Close())
		if err != nil {
			fmt.Fprintln(os.Stderr, "volant: writing the profile:", err)
		}
	}
}

// writeCounts writes the number and size of this process's allocations so far.
func writeCounts(file string) error {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	counts, _ := json.Marshal(map[string]uint64{"allocations": stats.Mallocs, "bytes": stats.TotalAlloc}) // numbers can be encoded
	return os.WriteFile(file, counts, 0o600)
}
