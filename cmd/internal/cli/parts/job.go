package parts

import (
	"cmp"
	_ "embed" // for the manifest
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/alecthomas/kong"

	"althing/internal/campaign"
	"althing/internal/terminal"
	"althing/plan/emit"
)

type jobCommand struct {
	Parts    int    `required:"" placeholder:"N" help:"Number of parts."`
	Parallel int    `placeholder:"N" help:"Parts that run simultaneously (default: all)."`
	Name     string `default:"althing-parts" help:"Name of the Job."`
	Image    string `help:"Container image (default althing:latest; for mutants althing-build:latest)."`
	CPUs     int    `name:"cpus" default:"2" placeholder:"N" help:"Processors for each part."`
	Memory   int    `default:"6144" placeholder:"MB" help:"Memory for each part, in MiB."`

	Command []string `arg:"" passthrough:"" help:"The work, after these flags: sim …, explore …, or mutants."`
}

//go:embed job.yaml
var manifest string

// jobName leaves room for the index in the host name of a pod, which has 63 letters.
var jobName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,54}[a-z0-9])?$`)

// Run prints the manifest, if the command is one that takes --part.
func (j *jobCommand) Run(to *terminal.Output, c *kong.Context) error {
	switch {
	case j.Parts < 1 || j.Parts > campaign.MaxParts:
		return terminal.Wrong("parts", j.Parts, "expected from 1 to %d", campaign.MaxParts)
	case j.Parallel < 0 || j.Parallel > j.Parts:
		return terminal.Wrong("parallel", j.Parallel, "expected from 1 to the number of parts")
	case j.CPUs < 1:
		return terminal.Wrong("cpus", j.CPUs, "expected at least 1")
	case j.Memory < 64:
		return terminal.Wrong("memory", j.Memory, "expected at least 64, in MiB")
	case !jobName.MatchString(j.Name):
		return terminal.Wrong("name", j.Name, "expected up to 56 small letters, digits and hyphens")
	}
	job, work := *j, j.Command
	for len(work) > 1 && (work[0] == "--" || work[0] == "althing") {
		work = work[1:]
	}
	job.Parallel = cmp.Or(j.Parallel, j.Parts)
	part := fmt.Sprintf("$(INDEX)/%d", j.Parts)
	if slices.Equal(work, []string{"mutants"}) {
		job.Image, job.Command = cmp.Or(j.Image, "althing-build:latest"), []string{"make", "mutants", "PART=" + part}
	} else if err := divisible(c.Kong, work); err != nil {
		return terminal.Usage(fmt.Errorf("althing %s: %w; expected sim …, explore … or mutants",
			strings.Join(work, " "), err))
	} else {
		job.Image = cmp.Or(j.Image, emit.DefaultImage)
		job.Command = slices.Concat([]string{"/althing"}, work, []string{"--part=" + part})
	}
	return template.Must(template.New("job").Parse(manifest)).Execute(to.Out, job)
}

// divisible parses the command line here, so that a mistyped flag does not fail in each pod.
func divisible(k *kong.Kong, work []string) error {
	if i := slices.IndexFunc(work, func(arg string) bool { return strings.HasPrefix(arg, "--part") }); i >= 0 {
		return fmt.Errorf("the Job adds --part itself, so leave out %s", work[i])
	}
	parsed, err := kong.Trace(k, append(slices.Clip(work), "--part=1/1"))
	if err != nil {
		return err
	}
	return parsed.Error
}
