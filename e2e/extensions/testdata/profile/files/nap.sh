#!/bin/sh
sleep 0.2
