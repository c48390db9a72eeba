package stories_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// serverVersion is the major version of PostgreSQL that the stories run: 15 on Debian 12, and 17 on Debian 13.
var serverVersion = newestPostgreSQL()

// The names and places of Debian's default cluster.
var (
	serverCluster = serverVersion + "-main"
	serverUnit    = "postgresql@" + serverCluster
	serverConf    = "/etc/postgresql/" + serverVersion + "/main"
	serverDisk    = "/var/lib/postgresql/" + serverVersion
	serverData    = serverDisk + "/main"
	pairTool      = "solovip-postgresql " + serverCluster
	copyCommand   = pairTool + " copy"
	setSetting    = "pg_conftool " + serverVersion + " main set "
)

// newestPostgreSQL returns the newest major version whose server is installed. Without any it returns the oldest
// version that solovip supports, and the stories are skipped because its programs are missing.
func newestPostgreSQL() string {
	newest := 15
	installed, _ := os.ReadDir("/usr/lib/postgresql")
	for _, dir := range installed {
		version, _ := strconv.Atoi(dir.Name())
		if _, err := os.Stat("/usr/lib/postgresql/" + dir.Name() + "/bin/postgres"); err == nil {
			newest = max(newest, version)
		}
	}
	return strconv.Itoa(newest)
}

// forInstalledPostgreSQL adapts a text of the manual or of a sample, as its reader would. Those are written for version 15.
func forInstalledPostgreSQL(text string) string {
	return strings.NewReplacer("15-main", serverCluster, "15/main", serverVersion+"/main").Replace(text)
}

// sampleForInstalledPostgreSQL copies the directory of a sample, adapts each file, and returns the copy.
func sampleForInstalledPostgreSQL(tb testing.TB, sample string) string {
	tb.Helper()
	dir := tb.TempDir()
	if err := os.CopyFS(dir, os.DirFS(sample)); err != nil {
		tb.Fatal(err)
	}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return os.WriteFile(path, []byte(forInstalledPostgreSQL(textOf(tb, path))), 0o600) // the file keeps its mode
	})
	if err != nil {
		tb.Fatal(err)
	}
	return dir
}
