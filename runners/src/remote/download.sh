# shellcheck shell=sh
# Writes the entries of the directory $1 in blocks of $2 bytes. Each is its size or the reason to skip it, its name, and
# its content. A NUL byte ends each of the first two.
printf '\000begin\000'
for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    if [ -L "$path" ]; then
        size='It is a link.'
    elif [ ! -e "$path" ]; then
        continue
    elif [ -d "$path" ]; then
        size='It is a directory.'
    elif [ ! -f "$path" ]; then
        size="It isn't a regular file."
    elif [ ! -r "$path" ]; then
        size="The login user can't read it."
    else
        size=$(($(wc -c <"$path")))
    fi
    printf '%s\000%s\000' "$size" "${path##*/}"
    case $size in [0-9]*)
        {
            [ "$size" -lt "$2" ] || dd bs="$2" count=$((size / $2))
            [ $((size % $2)) = 0 ] || dd bs=$((size % $2)) count=1
        } <"$path" 2>/dev/null
        ;;
    esac
done
printf 'end\000'
