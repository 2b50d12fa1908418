using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Parsing;
using MultiDc.CommandLine;

namespace MultiDc.Host.Shell;

/// <summary><c>multidc completion SHELL</c>, and the hidden command that its scripts ask. The scripts know no command themselves.</summary>
internal static class CompletionCommand
{
    private const string Description = """
        Print a script that lets a shell complete commands and options with the Tab key. Load it in the shell's startup file:

          bash, ~/.bashrc                     source <(multidc completion bash)
          zsh, ~/.zshrc, after compinit       source <(multidc completion zsh)
          fish, ~/.config/fish/config.fish    multidc completion fish | source
          PowerShell, $PROFILE                multidc completion powershell | Out-String | iex
        """;

    // Each script passes the words before the cursor's word, and then that word behind a colon: some shells drop an empty argument.
    // If there is no answer, the shell completes the names of files. With the terminal as its input, .NET would change its modes.
    private static readonly Dictionary<string, string> Scripts = new()
    {
        ["bash"] = """
            _multidc() {
                local word rest
                COMPREPLY=()
                while IFS=$'\t' read -r word rest; do
                    COMPREPLY+=("$word")
                done < <("${1/#\~\//$HOME/}" suggest -- "${COMP_WORDS[@]:1:COMP_CWORD-1}" ":$2" </dev/null 2>/dev/null)
            }
            complete -o default -F _multidc multidc
            """,
        ["zsh"] = """
            #compdef multidc
            _multidc() {
                local -a found
                found=(${(f)"$(${~words[1]} suggest -- "${(@Q)words[2,CURRENT-1]}" ":$PREFIX" </dev/null 2>/dev/null)"})
                found=("${(@)found//:/\\:}")
                found=("${(@)found/$'\t'/:}")
                if (( $#found )); then _describe multidc found; else _files; fi
            }
            if [[ $funcstack[1] == _multidc ]]; then _multidc "$@"; else compdef _multidc multidc; fi
            """,
        ["fish"] = """
            function __multidc_suggest
                set -l words (commandline -opc)
                set -l current (commandline -ct)
                set -l program (string replace -r '^~/' "$HOME/" -- $words[1])
                set -l found ($program suggest -- $words[2..] ":$current" </dev/null 2>/dev/null)
                if set -q found[1]
                    printf '%s\n' $found
                else
                    __fish_complete_path "$current"
                end
            end
            complete -c multidc -f -a '(__multidc_suggest)'
            """,
        ["powershell"] = """
            Register-ArgumentCompleter -Native -CommandName multidc -ScriptBlock {
                param($current, $command, $cursor)
                $words = @($command.CommandElements | Where-Object { $_.Extent.EndOffset -lt $cursor } | ForEach-Object { $_.Extent.Text })
                $before = @($words | Select-Object -Skip 1)
                & $command.GetCommandName() suggest '--' @before ":$current" 2>$null | ForEach-Object {
                    $word, $meaning = $_ -split "`t", 2
                    [System.Management.Automation.CompletionResult]::new($word, $word, 'ParameterValue', "$word $meaning")
                }
            }
            """,
    };

    public static Command Create(Surroundings surroundings)
    {
        var shell = new Argument<string>("SHELL") { Description = "The shell." };
        shell.AcceptOnlyFromAmong([.. Scripts.Keys]);
        var command = new Command("completion", Description) { shell };
        command.SetAction(parsed => surroundings.Out.Write(Scripts[parsed.GetRequiredValue(shell)].ReplaceLineEndings("\n") + "\n"));
        return command;
    }

    /// <summary>Prints a line for each word that may stand at the cursor: the word, a tab, and what it means.</summary>
    public static Command CreateSuggest(Surroundings surroundings)
    {
        var words = new Argument<string[]>("WORD") { Arity = ArgumentArity.OneOrMore };
        var command = new Command("suggest", "What may follow these words (asked by the scripts of 'completion').") { words };
        command.Hidden = true;
        command.SetAction(parsed =>
        {
            var all = parsed.GetRequiredValue(words);
            var before = all[..^1].SkipWhile(static word => word == HelpCommand.Name).ToArray();
            var begun = all[^1] is [':', .. var rest] ? rest : all[^1];
            foreach (var item in Suggest(parsed.RootCommandResult.Command.Parse(before, MultiDcCommand.Parsing), begun))
            {
                surroundings.Out.Write($"{item.Label}\t{FilledHelp.FirstSentenceOf(FilledHelp.Fill(item.Detail ?? ""))}\n");
            }
        });
        return command;
    }

    // The parser's own choice also has words that only contain the beginning, and options where a value must follow.
    private static IEnumerable<CompletionItem> Suggest(ParseResult before, string begun)
    {
        var found = before.Tokens switch
        {
            var tokens when tokens.Any(static token => token.Type == TokenType.DoubleDash) => [],
            [.., { Type: TokenType.Option } last] when OptionOf(before, last.Value) is { Arity.MinimumNumberOfValues: > 0 } option =>
                option.GetCompletions(CompletionContext.Empty).Select(static value => new CompletionItem(value.Label.ToLowerInvariant())),
            _ => before.CommandResult.Command.GetCompletions(CompletionContext.Empty)
                .Where(item => !item.Label.StartsWith('/') && item.Label.StartsWith('-') == begun.StartsWith('-')),
        };
        return found.Where(item => item.Label.StartsWith(begun, StringComparison.Ordinal));
    }

    private static Option? OptionOf(ParseResult parsed, string name) =>
        parsed.CommandResult.Command.Options.FirstOrDefault(option => option.Name == name || option.Aliases.Contains(name));
}
