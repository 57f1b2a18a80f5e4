#!/bin/sh
echo "$GATE_USER $GATE_REALM"
