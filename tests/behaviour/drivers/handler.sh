#!/bin/sh
# The handler of `fila work --exec` in the behaviour suite. ../clients.py says what the payloads mean.
read -r verb first second third fourth _
if [ "$verb" = progress ]; then
  echo "3/10 last words" >"$FILA_PROGRESS"
  verb=$first first=$second second=$third
fi
hangs() { [ "$verb" = report ] || { [ "$verb" = hang ] && [ "$FILA_ATTEMPT" -le "$first" ]; }; }
! hangs || echo "hangs $FILA_TASK_ID in process $$" >&2
echo "begins $FILA_TASK_ID $FILA_ATTEMPT" >&2
if [ "$verb" = until ]; then
  until [ -e "$first" ]; do sleep 0.05; done
  verb=$second first=$third second=$fourth
fi
letters() { head -c "$1" /dev/zero | tr '\0' x; }
report() {
  note=$(letters 1000 | sed 's/x/€/g') count=0
  while sleep 0.1; do echo "$((count += 1))/1000000 $note"; done >"$FILA_PROGRESS"
}
snooze() {
  if [ "$FILA_SNOOZES" -lt "$second" ]; then echo "$1: too early" >"$FILA_SNOOZE"; else printf %s "$FILA_SNOOZES"; fi
}
until_stopping() { until [ -s "$FILA_STOPPING" ]; do sleep 0.05; done; }
steps() {
  step=$(cat "$FILA_CHECKPOINT")
  [ "$step" != 3 ] || exec printf 3
  [ "$second" != late ] || { until_stopping && echo "stopping $FILA_TASK_ID" >&2; }
  for next in 0 $((step + 1)); do echo "$next" >"$FILA_CHECKPOINT"; done
  echo "saves $FILA_TASK_ID $((step + 1))" >&2
  [ "$first" != fail ] || exit 1
  [ "$first" != stop ] || until_stopping
  echo 0 >"$FILA_SNOOZE"
}
case $verb in
  steps) steps ;;
  oversize) echo 1 >"$FILA_CHECKPOINT" && letters 4097 >"$FILA_CHECKPOINT" && echo 0 >"$FILA_SNOOZE" ;;
  echo) printf %s "$first" ;;
  sleep) sleep "$first" ;;
  hang) ! hangs || exec sleep 600 ;;
  stuck) trap '' TERM && exec sleep 600 ;;
  crash) echo crashed >&2 && kill -KILL $$ ;;
  snooze) snooze "${first}s" ;;
  hold) snooze "group ${first}s" ;;
  result) letters "$first" ;;
  then) letters "$second" ;;
  counts) printf %s "$FILA_HEADER_FILA_SET $FILA_HEADER_FILA_SET_DONE $FILA_HEADER_FILA_SET_FAILED" ;;
  report) report ;;
  *) exit 1 ;;
esac
