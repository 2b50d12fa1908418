using System.CommandLine;
using MultiDc.Access;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc access grant|revoke|list|token</c></summary>
internal static class AccessCommand
{
    private static readonly Dictionary<string, AccessRight> Rights =
        Enum.GetValues<AccessRight>().ToDictionary(static right => AccessJson.NameOf(right));

    public static Command Create(Surroundings surroundings) => new("access", "Give users rights, take them away, and list them.")
    {
        GrantCommand(surroundings),
        RevokeCommand(surroundings),
        ListCommand(surroundings),
        TokenCommand.Create(surroundings),
    };

    private static Command GrantCommand(Surroundings surroundings)
    {
        var user = UserArgument($" '{AccessRole.Everybody}' stands for every user who has logged in.");
        var right = new Argument<string>("RIGHT")
        {
            Description = "'read'; 'write', which includes reading; or 'admin', which includes both, and is for whole keyspaces.",
        };
        right.AcceptOnlyFromAmong([.. Rights.Keys]);
        var keyspace = new Argument<string>("KEYSPACE")
        {
            Description = $"The keyspace. '{AccessRole.AllKeyspaces}' stands for all. "
                + "Whoever is 'admin' of all also changes silos, datacenters and rights.",
        };
        var prefix = PrefixOption("Only keys, locks and semaphores whose names begin with this.");
        var command = new Command(
            "grant",
            "Give a user a right. It replaces the one that he has for the same keyspace and prefix.")
        { user, right, keyspace, prefix };
        return command.Connected(surroundings, parsed =>
        {
            var role = new AccessRole(
                parsed.GetRequiredValue(user), parsed.GetRequiredValue(keyspace), parsed.GetValue(prefix) ?? "",
                Rights[parsed.GetRequiredValue(right)]);
            if (role.DescribeProblem() is { } problem)
            {
                throw new CommandException(ExitCode.WrongUsage, problem);
            }

            return async (work, cancellationToken) =>
            {
                var exitCode = await ChangeAsync(work, role.User, grain => grain.GrantAsync(role), cancellationToken).ConfigureAwait(false);
                if (exitCode == ExitCode.Done && role.Keyspace != AccessRole.AllKeyspaces
                    && await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) is { } keyspaces
                    && keyspaces.All(one => one.Name != role.Keyspace))
                {
                    var near = Suggestion.For(role.Keyspace, [.. keyspaces.Select(static one => one.Name)]);
                    surroundings.Error.WriteLine(
                        $"there is no keyspace {Shown.Quoted(role.Keyspace)} yet{near}. The right holds when it is created");
                }

                return exitCode;
            };
        });
    }

    private static Command RevokeCommand(Surroundings surroundings)
    {
        var user = UserArgument("");
        var keyspace = new Argument<string?>("KEYSPACE")
        {
            Description = "Only the rights for this keyspace. Default: all rights of the user.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var prefix = PrefixOption("Only the right for exactly this prefix.");
        var command = new Command(
            "revoke",
            "Take rights away from a user. All silos refuse him within a few seconds. Ends with 8 if other roles still give him access.")
        { user, keyspace, prefix };
        return command.Connected(surroundings, parsed =>
        {
            var (name, of, exactly) = (parsed.GetRequiredValue(user), parsed.GetValue(keyspace), parsed.GetValue(prefix));
            return (work, cancellationToken) => ChangeAsync(work, name, grain => grain.RevokeAsync(name, of, exactly), cancellationToken);
        });
    }

    private static Command ListCommand(Surroundings surroundings) => new Command("list", "Print the rights of all users.")
        .Connected(surroundings, static _ => async (work, cancellationToken) =>
        {
            var report = await RequestOf<RoleReport>(
                work, static grain => grain.GetRolesAsync(), static reply => reply.Failure, static failure => new(failure, default, [], []),
                isRead: true).SendAsync(work, cancellationToken).ConfigureAwait(false);
            if (report.Failure is { } failure)
            {
                throw new CommandException(Outcomes.ExitCodeOf(failure), Outcomes.Describe(failure));
            }

            work.Results.Roles(report);
            return ExitCode.Done;
        });

    /// <summary>A request about users and rights. Any datacenter can answer it.</summary>
    public static GrainRequest<IAccessGrain, TReply> RequestOf<TReply>(
        ClientWork work, Func<IAccessGrain, Task<TReply>> ask, Func<TReply, WriteResult?> failureOf, Func<WriteResult, TReply> failed,
        bool isRead = false)
        where TReply : class => AccessRequest.Of(work.Links, ask, failureOf, failed, isRead);

    private static async Task<ExitCode> ChangeAsync(
        ClientWork work, string user, Func<IAccessGrain, Task<OperatorReply>> ask, CancellationToken cancellationToken)
    {
        var reply = await RequestOf(work, ask, static reply => reply.Failure, static failure => new(failure, false))
            .SendAsync(work, cancellationToken).ConfigureAwait(false);
        work.Results.RightsChanged(user, reply);
        return reply.Failure is { } failure ? Outcomes.ExitCodeOf(failure) : reply.Warning is null ? ExitCode.Done : ExitCode.NeedsMending;
    }

    private static Argument<string> UserArgument(string more) => new("USER")
    {
        Description = $"The user: the common name of his certificate.{more}",
    };

    private static Option<string?> PrefixOption(string description) => new("--prefix") { Description = description, HelpName = "text" };
}

/// <summary><c>multidc whoami</c></summary>
internal static class WhoAmICommand
{
    public static Command Create(Surroundings surroundings) =>
        new Command("whoami", "Print as whom you are logged in, and your rights. Ends with 3 if the silo does not accept your login.")
        .Connected(surroundings, static _ => async (work, cancellationToken) =>
        {
            var (report, failure) = await AccessCommand.RequestOf<Answer>(
                work, static async grain => new(await grain.DescribeCallerAsync().ConfigureAwait(false), null),
                static answer => answer.Failure, static reason => new(null, reason), isRead: true)
                .SendAsync(work, cancellationToken).ConfigureAwait(false);
            if (report is null)
            {
                throw new CommandException(Outcomes.ExitCodeOf(failure!), Outcomes.Describe(failure!));
            }

            work.Results.Caller(report);
            return report.Problem is null ? ExitCode.Done : ExitCode.Rejected;
        });

    private sealed record Answer(CallerReport? Report, WriteResult? Failure);
}
