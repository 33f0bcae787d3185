#!/usr/bin/env bash
# Runs the tests of Kubernetes' storage layer, k8s.io/apiserver/pkg/storage/etcd3, against clusters of ranges.
#
#   tools/kubernetes/run.sh DIR [REGEXP]
#
# DIR gets a copy of the module, in which server.go.txt takes the place of the file that starts an etcd for each test.
# Tests that are known to fail are in known.txt with the reason; any other failure, and any known one that passes,
# makes the script fail.
set -euo pipefail
version=v0.37.2
here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$1"
dir=$(cd "$1" && pwd)
export CGO_ENABLED=0 GOFLAGS=-trimpath ALTHING=$dir/althing

(cd "$here/../.." && go build -o "$ALTHING" ./cmd/althing)
cd "$dir"
if [ ! -d apiserver ]; then
	go mod download "k8s.io/apiserver@$version"
	cp -R "$(go env GOMODCACHE)/k8s.io/apiserver@$version" apiserver
	chmod -R u+w apiserver
fi
cd apiserver/pkg/storage/etcd3
cp "$here/server.go.txt" testserver/test_server.go
go test -mod=mod -vet=off -c -o "$dir/etcd3.test" .
"$dir/etcd3.test" -test.v -test.timeout 60m -test.run "${2:-.}" 2>&1 </dev/null | tee "$dir/log" | grep -aE '^--- ' || true

grep -aqE '^(PASS|FAIL)$' "$dir/log" || { echo "the tests did not end: see $dir/log"; exit 1; }
wrong=0
while read -r result test; do
	reason=$(awk -v test="$test" '$1 == test { $1 = ""; print }' "$here/known.txt")
	case $result/$reason in
	PASS:/ | SKIP:/) ;;
	FAIL:/?*) echo "known: $test:$reason" ;;
	*) echo "UNEXPECTED: $result $test, see $dir/log" && wrong=$((wrong + 1)) ;;
	esac
done < <(awk '$1 == "---" { print $2, $3 }' "$dir/log")
echo "$(grep -acE '^ *--- PASS' "$dir/log") pass, $wrong unexpected"
[ "$wrong" = 0 ]
