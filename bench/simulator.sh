# shellcheck shell=bash
# The benchmarks with simulated hosts source this file.

# wait_for_simulator PID LOG waits until `volant-lab simulate`, whose output goes to LOG, has
# started its hosts. If it ends before that, the script ends with that output.
wait_for_simulator() {
  until grep -qs simulated "$2"; do
    if ! kill -0 "$1" 2>/dev/null; then
      echo "The simulator has not started:" >&2
      cat "$2" >&2
      exit 1
    fi
    sleep 0.1
  done
}
