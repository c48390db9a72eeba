package probe

import "github.com/solovip/solovip/internal/numberfile"

// Files is what all FILE_CHECKs share: see [Options]. Its zero value is ready.
//
// Deprecated: Leave Options.Files nil, unless several checks read the same file.
type Files = numberfile.Files
