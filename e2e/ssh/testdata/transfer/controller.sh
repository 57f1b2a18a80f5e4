#!/bin/sh
# Makes the files of the controller in the current directory, before each program.
set -e
rm -rf got files
mkdir got files
for who in login root same; do
	mkdir got/$who got/$who/real
	(
		cd got/$who
		for name in private public owned hard target; do echo 'older and longer' >$name; done
		chmod 600 private target
		chmod 664 public
		chown 1234:2345 owned
		chmod 640 owned
		ln hard hard-too
		ln -s target link
		ln -s made dangling
		ln -s real directory
		echo 'mode 0600' >current
		touch -d 2001-01-01 private current
	)
done

cd files
mkdir -p tree/sub
for name in 0600 0755 0444 tree/0600 tree/sub/0755; do
	echo new >$name
	chmod "${name##*/}" $name
	touch -d 2001-01-01 $name
done
ln -s 0600 link
ln -s 0600 tree/link
cat >probe.sh <<'END'
#!/bin/sh
echo "user $(id -un), groups $(id -Gn), umask $(umask), directory $(pwd), arguments $#: $*"
echo "name ${0##*/}"
for fd in 0 1 2; do [ -t $fd ] && echo "terminal on $fd"; done
(: </dev/tty) 2>/dev/null && echo "controlling terminal"
echo "input [$(timeout 0.2 cat)]" # ssh keeps it open, and sends nothing
echo "descriptors $(ls /proc/self/fd | xargs)"
grep -E '^(SigBlk|SigIgn|NoNewPrivs)' /proc/self/status
echo "limits $(ulimit -n) $(ulimit -c) $(ulimit -s), priority $(nice)"
# Some values name a session. SHLVL and _ only tell which shells ran before.
env | sed -E 's/^(SSH_CLIENT|SSH_CONNECTION|XDG_SESSION_ID|SUDO_COMMAND)=.*/\1/; /^(SHLVL|_)=/d' | sort
echo error >&2
exit 3
END
printf 'echo "no interpreter line"\nprintf "a\\r\\nb"\n' >plain.sh
chmod 600 probe.sh plain.sh
ln -s plain.sh linked.sh
