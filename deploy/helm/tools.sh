# shellcheck shell=bash
# Pins the programs that test the chart, and puts them on the PATH. scripts/deps.sh installs them.
helm_version=4.2.0
kubernetes_version=1.34.3
helm_dir=$HOME/.cache/squall/helm-$helm_version
kubernetes_dir=$HOME/.cache/squall/kubernetes-$kubernetes_version
export PATH=$helm_dir/bin:$kubernetes_dir/bin:$PATH
