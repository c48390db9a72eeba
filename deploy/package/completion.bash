# Completion of solovip's commands and flags for bash. The program itself knows them.
_solovip() {
    local word=${COMP_WORDS[COMP_CWORD]} before=("${COMP_WORDS[@]:0:COMP_CWORD}") found quoted
    if [[ " ${before[*]} " == *" -- "* ]]; then
        return # only arguments follow
    fi
    if [[ $word == -* ]]; then
        before+=("$word")
    fi
    COMPREPLY=()
    # Not compgen -W: it expands its list, and would run a name that has backquotes.
    while IFS= read -r found; do
        printf -v quoted %q "$found"
        if [[ -n $found && ($found == "$word"* || $quoted == "$word"*) ]]; then
            COMPREPLY+=("$quoted")
        fi
    done < <("${before[@]}" --generate-bash-completion 2>/dev/null)
}
complete -o default -F _solovip solovip
