echo {a,b} "[$1]" "$COLOR" "${FROM_PROFILE-}" "$PWD"
