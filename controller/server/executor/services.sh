#!/bin/sh
# Prints crashed/UNIT for each service that has failed, or that systemd has restarted, since a wave
# began. Prints stopped/UNIT for each enabled one that has ended since then, unless it is in
# $planned and was stopped during the wave. It leaves out jobs, logins, workers and the units in
# $ignored. $began and $finished are the Unix times of the wave.
# shellcheck disable=SC2154 # the caller assigns those four
[ -d /run/systemd/system ] || exit 0
export LC_ALL=C TZ=UTC
booted=$(systemctl show -p FinishTimestampMonotonic) || exit
units=$(systemctl show --all -p Id,Type,Transient,SubState,NRestarts,IOSchedulingClass \
  -p TriggeredBy,StopWhenUnneeded,BusName,UnitFileState,WantedBy,RequiredBy \
  -p InactiveExitTimestamp,StateChangeTimestamp,ActiveExitTimestamp \
  -p InactiveExitTimestampMonotonic,ActiveExitTimestampMonotonic,ExecMainExitTimestampMonotonic '*.service') || exit

# Succeeds if the journal shows that systemd has restarted a unit, and only after successful exits.
restarts_cleanly() {
  case $(journalctl -q -o cat _PID=1 "$@" 2>/dev/null) in
    *': Failed '*) return 1 ;;
    *': Deactivated successfully'*': Scheduled restart'* | *': Succeeded'*': Scheduled restart'*) return 0 ;;
  esac
  return 1
}

# A worker exits regularly. A service that has begun to do so with the wave is broken.
is_worker() {
  day_before=$((began - 86400))
  restarts_cleanly UNIT="$1" --since "@$day_before" --until "@$began" &&
    restarts_cleanly UNIT="$1" --since "@$day_before"
}

# Succeeds if $unit is among some names, which may lack the suffix.
is_among() {
  case " $1 " in *" $unit "* | *" ${unit%.service} "*) return 0 ;; esac
  return 1
}

printf '%s\n' "$units" | awk -v RS= -v OFS=, -v booted="${booted#*=}" -F '\n' '{
  split("", unit)
  for (i = 1; i <= NF; i++) { split($i, pair, "="); unit[pair[1]] = pair[2] }
  if (unit["Type"] == "oneshot" || unit["Transient"] == "yes" || unit["Id"] ~ /^user@|getty[@.]|^volant-agent/) next
  if (unit["SubState"] ~ /failed|auto-restart/) print "crashed", unit["Id"], unit["StateChangeTimestamp"]
  else if (unit["NRestarts"] > 0) print "crashed", unit["Id"], unit["InactiveExitTimestamp"]

  has_ended = unit["SubState"] == "dead" && unit["ActiveExitTimestampMonotonic"] > 0
  wanted = (unit["WantedBy"] unit["RequiredBy"]) != ""
  on_demand = unit["TriggeredBy"] != "" || unit["StopWhenUnneeded"] == "yes" || (unit["BusName"] != "" && unit["UnitFileState"] != "enabled")
  idle_job = unit["Type"] == "idle" || unit["IOSchedulingClass"] == 3
  if (!has_ended || !wanted || on_demand || idle_job) next

  # systemctl stop deactivates a unit before its process exits.
  exited = unit["ExecMainExitTimestampMonotonic"]
  kind = (exited > 0 && exited <= unit["ActiveExitTimestampMonotonic"]) ? "exited" : "stopped"
  started_at_boot = booted == 0 || unit["InactiveExitTimestampMonotonic"] <= booted
  ended_at_boot = booted == 0 || unit["ActiveExitTimestampMonotonic"] <= booted
  if (ended_at_boot || (started_at_boot && kind == "exited")) kind = "started_at_boot"
  print kind, unit["Id"], unit["ActiveExitTimestamp"], unit["InactiveExitTimestamp"]
}' | while IFS=, read -r kind unit time started; do
  if is_among "$ignored"; then continue; fi
  time=$(date -d "$time" +%s)
  [ "$time" -ge "$began" ] || continue
  case $kind in
    crashed) is_worker "$unit" || printf 'crashed/%s\n' "$unit"; continue ;;
    stopped) if [ "$time" -le "$finished" ] && is_among "$planned"; then continue; fi ;;
    started_at_boot) # it may be a job, unless it was running at the start or the end of the wave
      started=$(date -d "$started" +%s)
      if [ "$started" -ge "$began" ]; then
        [ "$started" -le "$finished" ] || continue
        [ "$time" -gt "$finished" ] || continue
      fi ;;
  esac
  printf 'stopped/%s\n' "$unit"
done
