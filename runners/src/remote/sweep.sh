# shellcheck shell=sh
# Ends the processes of an execution on a Linux host. Arguments: its id, the hundredths of a second between SIGTERM and
# SIGKILL, the mode, the variable that has the id, and `end` or `watch`.
# Exits with 0 if none is left, and with 3 if it has signalled nothing because root must do that.
# With `watch`, it signals nothing, and exits with 4 if processes are left after that time.
mark="$4=$1" grace=$2 mode=$3 purpose=$5
export LC_ALL=C
user=$(id -u)
cd /proc && [ -r self/stat ] && [ -r self/environ ] || exit 1
# Some builds of BusyBox search past a NUL byte only with -z, and others lack that option.
search=-lsF
printf 'a\000b' | grep -qF b || search=-lszF
printf 'a\000b' | grep $search b >/dev/null || exit 1

# Prints `session N` and `process N` for what belongs to the execution, and `unknown` if only root could rule out more.
# A shell that only waits for sudo is printed as `keeper N`, and so is the leader of its session. If that leader ended,
# the command would get a hangup during its cleanup.
# `relay N` is a sudo, which would pass on a second SIGTERM. Only a sweep as root prints relays, because only root can
# signal their children directly.
# The sessions of the previous scan are passed in, because they outlast the marked processes that led to them.
# shellcheck disable=SC2062
scan() {
    {
        # On the command line, the pattern would match grep itself.
        echo "$mark" | grep $search -f - [0-9]*/environ
        echo ": $mark;" | grep $search -f - [0-9]*/cmdline
        echo ": $mark; trap : PIPE; trap : HUP;" | grep $search -f - [0-9]*/cmdline | sed 's/^/waits /'
        echo "$found"
        grep -s '' [0-9]*/stat
    } | awk -v self=$$ -v user="$user" '
        /^session / { ours[$2] = 1 }
        /^waits / { waits[$2 + 0] = 1 }
        /^[0-9]+\/(environ|cmdline)$/ { marked[$0 + 0] = 1 }
        /^[0-9]+\/stat:/ {
            p = $0 + 0; sudo[p] = $2 == "(sudo)"; sub(/.*\) /, "")
            if ($1 != "Z" || $18 > 1) { parent[p] = $2; session[p] = $4 }
        }
        END {
            if (!(self in parent)) exit 1
            # The SSH server has the mark if the command has restarted it.
            for (p = self; (p in parent) && !(p in spared); p = parent[p]) spared[p] = 1
            # Dropbear runs all commands of a connection in one session, which this script then shares with the command.
            for (p in parent) for (q = p; (q in parent) && session[q] == session[self]; q = parent[q]) if (q + 0 == self) spared[p] = 1
            do {
                grown = 0
                for (p in parent) {
                    s = session[p]
                    if ((p in member) || (p in spared)) continue
                    if (!(p in marked) && !(parent[p] in member) && !(s in ours)) continue
                    member[p] = grown = 1
                    # A session with another leader belongs to a service that runs a job for the command.
                    if (s > 1 && s != session[self] && (s + 0 == p + 0 || !(s in parent))) ours[s] = 1
                }
            } while (grown)
            for (s in ours) print "session", s
            for (p in waits) if (p in member) keeper[p] = keeper[session[p]] = 1
            for (p in member) if (user == "0" && sudo[parent[p]]) relay[parent[p]] = 1
            for (p in member) print ((p in keeper) ? "keeper" : (p in relay) ? "relay" : "process"), p
            for (p in parent) if (sudo[p] && session[p] + 0 == p + 0 && !sudo[parent[p]]) print "unknown"
            if (!(1 in parent)) print "unknown"
        }'
}

found='' began=''
while found=$(scan); do
    # Parents come first, so that they don't react to the end of their children.
    processes=$(echo "$found" | sed -n 's/^process //p' | sort -n)
    keepers=$(echo "$found" | sed -n 's/^keeper //p')
    relays=$(echo "$found" | sed -n 's/^relay //p')
    if [ -z "$processes$relays$keepers" ]; then
        case $mode$found in without-root*unknown*) exit 1 ;; *) exit 0 ;; esac
    fi
    read -r now _ <uptime
    now=${now%.*}${now#*.}
    # shellcheck disable=SC2086
    if [ "$purpose" = watch ]; then
        [ $((now - ${began:=$now})) -lt "$grace" ] || exit 4
        sleep 1
    elif [ -z "$began" ]; then
        for process in $keepers $processes; do
            [ "$mode" = first ] && ! kill -0 "$process" && [ -d "$process" ] && exit 3
        done
        began=$now
        # Without this, a keeper would exit with sudo, possibly before the last process of the command.
        kill -s STOP $keepers
        kill -s TERM $processes
    elif [ $((now - began)) -ge "$grace" ]; then
        kills=$((${kills:-0} + 1))
        [ "$kills" -le 10 ] || exit 1
        kill -s KILL $processes $relays $keepers
    elif [ -z "$processes$relays" ]; then
        kill -s TERM $keepers
        kill -s CONT $keepers
    fi
    sleep 0.2 || sleep 1
done 2>/dev/null
exit 1
