using System.Collections.Immutable;
using System.CommandLine;
using System.Text;
using MultiDc.CommandLine.Output;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc keyspace create|list|show|alter|drop|dropped|restore|erase</c></summary>
internal static class KeyspaceCommand
{
    /// <summary>The keyspace that silos create if their configuration names none.</summary>
    private const string Implicit = "default";

    private const string DropAdvice = "'multidc keyspace list' shows whether the keyspace still exists";

    public static Command Create(Surroundings surroundings) => new("keyspace", "Create, show, alter, split, drop and restore keyspaces.")
    {
        CreateCommand(surroundings),
        ListCommand(surroundings),
        ShowCommand(surroundings),
        AlterCommand(surroundings),
        SplitCommand.Create(surroundings),
        RebuildCommand.Create(surroundings),
        DropCommand(surroundings),
        DroppedCommand(surroundings),
        RestoreCommand(surroundings),
        EraseCommand(surroundings),
    };

    private static Command CreateCommand(Surroundings surroundings)
    {
        var name = NameArgument();
        var shards = ShardsOption();
        var splits = SplitOption();
        var replicas = ReplicasOption();
        var registers = new Option<bool>("--registers")
        {
            Description = "Use registers instead of Raft shards. Each key is replicated independently with Paxos, so there is no failover "
                + "pause when a datacenter is lost. Registers do not support scans, watches, leases or a time to live. Choose their "
                + "datacenters with --replicas dc1=1,dc2=1,dc3=1.",
        };
        var policy = new PolicyOptions();
        var command = new Command(
            "create",
            "Create a keyspace. The command also succeeds if an identical keyspace already exists. You can add shards later with 'multidc "
            + "keyspace split'.")
        { name, shards, splits, replicas, registers };
        policy.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetResult(shards) is { Implicit: false } && result.GetResult(splits) is { Implicit: false })
            {
                result.AddError("specify either --shards (for hashed keys) or --split (for key ranges)");
            }
        });
        return command.Connected(surroundings, parsed => async (work, cancellationToken) =>
        {
            var hasRegisters = parsed.GetValue(registers);
            var keyspace = parsed.GetResult(splits) is { Implicit: false }
                ? KeyspaceDescriptor.OfRanges(parsed.GetRequiredValue(name), parsed.GetValue(splits) ?? [])
                : new KeyspaceDescriptor(parsed.GetRequiredValue(name), parsed.GetValue(shards) ?? (hasRegisters ? 1 : 8), default);
            keyspace = keyspace with { HasRegisters = hasRegisters, DeclinesTransactions = policy.SaysTransactionsOff(parsed) };
            if (parsed.GetValue(replicas) is { Length: > 0 } counts)
            {
                keyspace = keyspace with { Datacenters = [.. counts.Select(static at => at.Datacenter)], Replicas = [.. counts.Select(static at => at.Count)] };
            }

            var result = await policy.FindRefusalAsync(parsed, keyspace.Name, work, cancellationToken).ConfigureAwait(false) ?? Advise(
                await work.Client.CreateKeyspaceAsync(WithLeaderPolicy(policy.ChangeOf(parsed), work).ApplyTo(keyspace), cancellationToken)
                    .ConfigureAwait(false),
                Outcomes.RepeatAdvice);
            work.Results.KeyspaceChanged(keyspace.Name, result);
            if (result is Applied && await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false) is { } ring
                && ring.TryGetKeyspace(keyspace.Name, out var created))
            {
                foreach (var notice in DescribeCreated(created, policy.ChangeOf(parsed).Purpose, work))
                {
                    await surroundings.Error.WriteLineAsync($"multidc: {notice}").ConfigureAwait(false);
                }
            }

            return CommandOutcomes.ExitCodeOf(result);
        });
    }

    /// <summary>What a keyspace still lacks after its creation.</summary>
    public static IEnumerable<string> DescribeCreated(KeyspaceDescriptor created, KeyspacePurpose? purpose, ClientWork work)
    {
        if (LateDatacenters.Describe(created, work.Links) is { } late)
        {
            yield return late;
        }

        if (purpose is not null && created.Purpose is null)
        {
            yield return $"keyspace '{created.Name}' has no purpose, because it existed before. "
                + $"Declare it with 'multidc keyspace alter {created.Name} --purpose {KeyspacePurposes.NameOf(purpose)}'";
        }
    }

    // A datacenter may have the name of a policy. Then the word means the datacenter.
    private static KeyspaceChange WithLeaderPolicy(KeyspaceChange change, ClientWork work) =>
        change.PreferredLeaders is { IsDefault: false } and [var word] && LeaderPolicies.Find(word.Value) is { } policy
        && work.Client.Links?.Datacenters.Contains(word) != true
            ? change with { PreferredLeaders = default, LeaderPolicy = policy }
            : change;

    private static Command ListCommand(Surroundings surroundings) =>
        new Command("list", "List all keyspaces. Exits with code 5 if no datacenter responds.")
        .Connected(surroundings, _ => async (work, cancellationToken) =>
        {
            if (await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) is not { } keyspaces)
            {
                throw new CommandException(ExitCode.Unavailable, "no datacenter returned its keyspaces");
            }

            work.Results.Keyspaces(keyspaces);
            return ExitCode.Done;
        });

    private static Command ShowCommand(Surroundings surroundings)
    {
        var name = NameArgument();
        return new Command("show", "Show the details of a keyspace. Exits with code 1 if the keyspace does not exist.") { name }
            .Connected(surroundings, parsed => async (work, cancellationToken) =>
            {
                if (await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) is not { } keyspaces)
                {
                    throw new CommandException(ExitCode.Unavailable, "no datacenter returned its keyspaces");
                }

                // The system's own keyspace is in no list.
                var wanted = parsed.GetRequiredValue(name);
                if ((keyspaces.FirstOrDefault(keyspace => keyspace.Name == wanted)
                    ?? (Names.IsSystemKeyspace(wanted) ? (await GetChangeAsync(work, wanted, cancellationToken).ConfigureAwait(false)).Keyspace : null))
                    is not { } found)
                {
                    throw new CommandException(ExitCode.KeyNotFound, $"there is no keyspace {Shown.Quoted(parsed.GetRequiredValue(name))}");
                }

                work.Results.Keyspaces([found]);
                if (found.IsChangingReplicas)
                {
                    work.Results.ReplicasChange(found, await GetChangeAsync(work, found.Name, cancellationToken).ConfigureAwait(false));
                }

                return ExitCode.Done;
            });
    }

    private static Task<ReplicaChangeReport> GetChangeAsync(ClientWork work, string keyspace, CancellationToken cancellationToken) =>
        new OperatorRequest<ReplicaChangeReport>(
            work.Links!.Local,
            grain => grain.GetReplicaChangeAsync(keyspace),
            static reply => reply.Failure,
            static failure => new(failure, null, []))
        {
            IsRead = true,
        }.SendAsync(work, cancellationToken);

    private static Command AlterCommand(Surroundings surroundings)
    {
        var name = NameArgument();
        name.Arity = ArgumentArity.ZeroOrOne;
        var all = new Option<bool>("--all")
        {
            Description = "Apply --replicas to all keyspaces with Raft shards, and to the ring (multidc.ring). The change starts either "
                + "for all of them or for none.",
        };
        var shards = ShardsOption();
        var splits = SplitOption();
        var replicas = ReplicasOption();
        var policy = new PolicyOptions();
        var endRestore = new Option<bool>("--end-restore")
        {
            Description = "Give up an interrupted restore. The keyspace serves clients again, with whatever that restore has written.",
        };
        var command = new Command(
            "alter",
            "Change the settings of a keyspace. Settings that you do not specify stay unchanged. --replicas cannot be combined with other "
            + "settings; follow its progress with 'multidc keyspace show'.")
        {
            name, shards, splits, replicas, all, endRestore,
        };
        policy.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(all) == result.GetResult(name) is { Implicit: false })
            {
                result.AddError("name a keyspace, or give --all");
            }
            else if (result.GetValue(all) && result.GetResult(replicas) is not { Implicit: false })
            {
                result.AddError("--all can only be used with --replicas");
            }
        });
        replicas.Description = "The number of replicas per shard in each datacenter. Datacenters that you omit keep their replicas, and 0 "
            + "removes them. Each replica of a shard needs a separate silo. Clients can keep reading and writing during the change.";
        shards.Hidden = splits.Hidden = true;
        return command.Connected(surroundings, parsed =>
        {
            if (parsed.GetResult(shards) is { Implicit: false } || parsed.GetResult(splits) is { Implicit: false })
            {
                throw new CommandException(ExitCode.Rejected, "alter does not change shards. Use 'multidc keyspace split' to add shards");
            }

            var change = policy.ChangeOf(parsed) with { EndsRestore = parsed.GetValue(endRestore) };
            if (parsed.GetResult(replicas) is { Implicit: false })
            {
                return change == new KeyspaceChange() && !policy.SaysTransactionsOff(parsed)
                    ? (work, cancellationToken) => AlterReplicasAsync(
                        work, parsed.GetValue(all) ? null : parsed.GetRequiredValue(name), parsed.GetValue(replicas) ?? [], cancellationToken)
                    : throw new CommandException(ExitCode.WrongUsage, "--replicas cannot be combined with other settings. Change them one after the other");
            }

            return async (work, cancellationToken) =>
            {
                var keyspace = parsed.GetRequiredValue(name);
                var wanted = WithLeaderPolicy(change, work);
                var result = await policy.FindRefusalAsync(parsed, keyspace, work, cancellationToken).ConfigureAwait(false) ?? Advise(
                    await work.Client.AlterKeyspaceAsync(keyspace, wanted, cancellationToken).ConfigureAwait(false),
                    Outcomes.RepeatAdvice);
                work.Results.KeyspaceChanged(keyspace, result);
                var exitCode = CommandOutcomes.ExitCodeOf(result);
                if (exitCode == ExitCode.Done && !wanted.PreferredLeaders.IsDefaultOrEmpty)
                {
                    await WarnOfSlowSilosAsync(work, wanted.PreferredLeaders[0], surroundings.Error, cancellationToken)
                        .ConfigureAwait(false);
                }

                return exitCode;
            };
        });
    }

    private static async Task WarnOfSlowSilosAsync(
        ClientWork work, DatacenterId preferred, TextWriter error, CancellationToken cancellationToken)
    {
        var replicas = await work.Client.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        foreach (var line in SlowSilos.DescribeRefusing(replicas, preferred))
        {
            await error.WriteLineAsync($"multidc: {line}").ConfigureAwait(false);
        }
    }

    private static async Task<ExitCode> AlterReplicasAsync(
        ClientWork work, string? keyspace, (DatacenterId Datacenter, int Count)[] replicas, CancellationToken cancellationToken)
    {
        if (replicas.Length == 0)
        {
            throw new CommandException(ExitCode.WrongUsage, "--replicas names no datacenter. An example is --replicas dc1=1,dc2=1,dc3=1");
        }

        ImmutableArray<DatacenterId> datacenters = [.. replicas.Select(static at => at.Datacenter)];
        ImmutableArray<int> counts = [.. replicas.Select(static at => at.Count)];
        var reply = await OperatorRequest
            .Change(replicas[0].Datacenter, grain => keyspace is null
                ? grain.AlterAllReplicasAsync(datacenters, counts)
                : grain.AlterReplicasAsync(keyspace, datacenters, counts))
            .SendAsync(work, cancellationToken).ConfigureAwait(false);
        work.Results.ReplicasAltered(keyspace, reply);
        return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
    }

    private static Command DropCommand(Surroundings surroundings)
    {
        var name = NameArgument();
        var yes = YesOption();
        var now = new Option<bool>("--now") { Description = "Erase the data immediately. The keyspace cannot be restored afterwards." };
        var command = new Command(
            "drop",
            $"Drop a keyspace and all its data. You can undo this with 'multidc keyspace restore' for {DroppedKeyspace.Hours} hours, "
            + "during which the data still uses disk space. In a terminal, the command asks you to confirm the name; otherwise it requires "
            + "--yes.")
        { name, yes, now };
        return command.Connected(surroundings, parsed =>
        {
            var keyspace = parsed.GetRequiredValue(name);
            var isForGood = parsed.GetValue(now);
            if (!parsed.GetValue(yes))
            {
                RequireConfirmation(surroundings, keyspace, $"drops keyspace {Shown.Quoted(keyspace)} and all its data", isForGood);
            }

            return async (work, cancellationToken) =>
            {
                var ring = await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false);
                var meant = ring?.TryGetKeyspace(keyspace, out var found) == true ? found : null;
                var incarnation = meant?.Incarnation;
                var dropping = isForGood
                    ? DropAsync<IRingGrain>(work, grain => grain.DropKeyspaceAsync(keyspace, incarnation), meant, cancellationToken)
                    : DropAsync<IOperatorGrain>(work, grain => grain.DropKeyspaceAsync(keyspace, incarnation), meant, cancellationToken);
                var result = await dropping.ConfigureAwait(false);

                // The answer may be late, or some shards may not have confirmed the drop. The ring tells whether it has happened.
                var isDropped = result is Applied || (result is Unknown && meant is not null
                    && (await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false))?.HasDropped(meant.Group) == true);
                work.Results.KeyspaceDropped(keyspace, isForGood, isDropped, result);
                if (keyspace == Implicit && result is Rejected { Reason: RejectionReason.InvalidArgument })
                {
                    surroundings.Error.WriteLine(
                        $"Silos also create '{Implicit}' if MultiDc:Keyspaces is empty or missing. So name another keyspace there, in all "
                        + "silos, and restart them one after the other. 'multidc delete --all' deletes only its keys");
                }

                return CommandOutcomes.ExitCodeOf(result);
            };
        });
    }

    // Unless the keyspace is known, a repeated request could drop one that is created under its name meanwhile.
    private static Task<WriteResult> DropAsync<TGrain>(
        ClientWork work, Func<TGrain, Task<WriteResult>> drop, KeyspaceDescriptor? meant, CancellationToken cancellationToken)
        where TGrain : class, IGrainWithStringKey =>
        new GrainRequest<TGrain, WriteResult>(work.Links!.Local, drop, static reply => reply is Applied ? null : reply, static no => no)
        {
            MayRepeat = meant is not null,
            Advice = DropAdvice,
        }.SendAsync(work, cancellationToken);

    private static Command DroppedCommand(Surroundings surroundings) =>
        new Command("dropped", "List the dropped keyspaces that can still be restored. Exits with code 5 if no datacenter responds.")
        .Connected(surroundings, _ => async (work, cancellationToken) =>
        {
            if (await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false) is not { } ring)
            {
                throw new CommandException(ExitCode.Unavailable, "no datacenter returned its keyspaces");
            }

            work.Results.DroppedKeyspaces(ring.DroppedKeyspaces);
            return ExitCode.Done;
        });

    private static Command RestoreCommand(Surroundings surroundings)
    {
        var (name, drop) = (NameArgument(), DropOption());
        var command = new Command(
            "restore",
            "Restore a dropped keyspace with all its keys and settings. Its name must not be in use by another keyspace.")
        { name, drop };
        return command.Connected(surroundings, parsed => async (work, cancellationToken) =>
        {
            var keyspace = parsed.GetRequiredValue(name);
            var reply = await OperatorRequest
                .Change(work.Links!.Local, grain => grain.RestoreKeyspaceAsync(keyspace, parsed.GetValue(drop)))
                .SendAsync(work, cancellationToken).ConfigureAwait(false);
            work.Results.KeyspaceRestored(keyspace, reply);
            return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
        });
    }

    private static Command EraseCommand(Surroundings surroundings)
    {
        var (name, drop, yes) = (NameArgument(), DropOption(), YesOption());
        var command = new Command(
            "erase",
            "Permanently erase a dropped keyspace to free its disk space. Keyspaces that are in use are never affected. In a terminal, the "
            + "command asks you to confirm the name; otherwise it requires --yes.")
        { name, drop, yes };
        return command.Connected(surroundings, parsed =>
        {
            var keyspace = parsed.GetRequiredValue(name);
            if (!parsed.GetValue(yes))
            {
                RequireConfirmation(surroundings, keyspace, $"erases the dropped keyspace {Shown.Quoted(keyspace)}", isForGood: true);
            }

            return async (work, cancellationToken) =>
            {
                // Without a number, the silos choose, because this process may not know the last drop. Then a repeated request could erase
                // another keyspace that was dropped under this name meanwhile.
                var meant = parsed.GetValue(drop);
                var request = OperatorRequest.Change(work.Links!.Local, grain => grain.EraseKeyspaceAsync(keyspace, meant)) with
                {
                    MayRepeat = meant is not null,
                    Advice = "'multidc keyspace dropped' shows whether it is still there",
                };
                var reply = await request.SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.KeyspaceErased(keyspace, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static void RequireConfirmation(Surroundings surroundings, string keyspace, string what, bool isForGood)
    {
        Confirmation.RequirePerson(surroundings, what, isForGood);
        if (Confirmation.Ask(surroundings, $"This {what}{(isForGood ? " permanently" : "")}. Type its name to continue: ") != keyspace)
        {
            throw new CommandException(ExitCode.Cancelled, "the name does not match: nothing has changed");
        }
    }

    private static WriteResult Advise(WriteResult result, string advice) =>
        result is Unknown unknown ? Outcomes.Advise(unknown, advice) : result;

    private static Option<bool> YesOption() => new("--yes", "-y") { Description = "Do not ask for confirmation." };

    private static Option<ulong?> DropOption() => new("--drop")
    {
        Description = "The number of the drop, as shown by 'multidc keyspace dropped'. Use it when several dropped keyspaces have the same "
            + "name.",
        HelpName = "number",
    };

    private static Argument<string> NameArgument() => new("NAME") { Description = $"The keyspace: {Names.Rule}." };

    private static Option<int?> ShardsOption()
    {
        var shards = new Option<int?>("--shards", "-s")
        {
            Description = "The number of shards. Keys are assigned to shards by hash. Default: 8.",
            HelpName = "count",
        };
        shards.RequireRange(1, KeyspaceDescriptor.MaxShardCount);
        return shards;
    }

    private static Option<ReadOnlyMemory<byte>[]?> SplitOption() => new("--split")
    {
        Description = "Partition by key range instead of by hash (--shards). List the first key of every shard except the first, in "
            + "ascending order. Use '' for a single shard.",
        HelpName = "key,key...",
        CustomParser = static result => [.. result.Tokens[0].Value.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(static key => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(key))],
    };

    private static Option<(DatacenterId Datacenter, int Count)[]?> ReplicasOption() => new("--replicas")
    {
        Description = "The datacenters that store the keyspace, and the number of replicas per shard in each. Each replica of a shard "
            + "needs a separate silo. Default: one replica in every datacenter that has not been replaced.",
        HelpName = "dc=n,dc=n...",
        CustomParser = static result =>
        {
            var counts = new SortedDictionary<DatacenterId, int>();
            foreach (var part in result.Tokens[0].Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            {
                if (part.Split('=') is not [var name, var text] || !Names.IsDatacenter(name) || !int.TryParse(text, out var count) || !counts.TryAdd(new(name), count))
                {
                    result.AddError($"--replicas: '{part}' is not of the form dc1=2, or names a datacenter twice");
                    return null;
                }
            }

            return [.. counts.Select(static at => (at.Key, at.Value))];
        },
    };

    /// <summary>What can be given to a new keyspace and altered of an old one.</summary>
    private sealed class PolicyOptions
    {
        private readonly Option<string?> leaders = new("--leaders")
        {
            Description = "Where to place shard leaders. Specify datacenters in order of preference ('' clears the list), or a policy: "
                + "'auto' (the default; leaders gather where clients wait least), 'spread' or 'stay'. The silo setting "
                + "PreferredLeaderDatacenters takes precedence over these three policies.",
            HelpName = "dc,dc...",
        };

        private readonly Option<ReadDefault?> read = new("--read")
        {
            Description = $"The default consistency level for reads: {ReadDefault.Forms}.",
            HelpName = "level",
            CustomParser = static result =>
            {
                if (ReadLevelOption.TryParseDefault(result.Tokens[0].Value, out var level))
                {
                    return level;
                }

                result.AddError($"--read: '{result.Tokens[0].Value}' is not one of {ReadDefault.Forms}");
                return null;
            },
        };

        private readonly Option<int?> maxValue = new("--max-value")
        {
            Description = $"The maximum size of a value, at most {KeyLimits.MaxValueBytes}.",
            HelpName = "bytes",
        };

        private readonly Option<long?> splitAt = new("--split-at")
        {
            Description = "Automatically double the number of shards when the median shard has exceeded this size, such as 2GB, for ten "
                + "minutes. 0 turns automatic splitting off, as in a new keyspace.",
            HelpName = "size",
            CustomParser = static result =>
            {
                // A forgotten unit would split again and again, and that cannot be undone.
                if (!ByteCount.TryParse(result.Tokens[0].Value, out var bytes) || bytes is > 0 and < 1_000_000)
                {
                    result.AddError($"--split-at: '{result.Tokens[0].Value}' is neither 0 nor a size from 1MB, such as 2GB");
                }

                return bytes;
            },
        };

        private readonly Option<long?> maxShard = new("--max-shard-bytes")
        {
            Description = "The maximum size of all keys and values in a shard. A full shard accepts only deletions. 0 removes the limit.",
            HelpName = "bytes",
        };

        private readonly Option<SurvivalGoal?> survives = new("--survives")
        {
            Description = "The failure that the keyspace must survive: the loss of a silo or of a datacenter. The command is rejected if "
                + "the replicas do not meet this requirement.",
            HelpName = "what",
        };

        private readonly Option<string?> transactions = new("--transactions")
        {
            Description = $"With 'on', a batch or transaction can write to up to {TransactionLimits.MaxShards} shards. A new keyspace has "
                + "'on' unless you specify 'off'. You can turn transactions on later, but you cannot turn them off.",
        };

        private readonly Option<string?> followerCommits = new("--follower-commits")
        {
            Description = "Set to 'on' to let a follower in the client's datacenter confirm a write as soon as it and the leader have it "
                + "on disk, which saves a round trip between datacenters. It is 'off' in a new keyspace. You can change it at any time.",
        };

        private readonly Option<string?> purpose = new("--purpose")
        {
            Description = "What the keyspace is for: the state of Orleans applications, their cluster membership, or the Consul API. A "
                + "restore never writes keys to a membership keyspace, so store nothing else in one.",
        };

        public void AddTo(Command command)
        {
            maxValue.RequireRange(1, KeyLimits.MaxValueBytes);
            command.Add(leaders);
            command.Add(read);
            maxShard.RequireRange(0, long.MaxValue);
            command.Add(maxValue);
            command.Add(maxShard);
            command.Add(splitAt);
            command.Add(survives);
            transactions.AcceptOnlyFromAmong("on", "off");
            command.Add(transactions);
            followerCommits.AcceptOnlyFromAmong("on", "off");
            command.Add(followerCommits);
            purpose.AcceptOnlyFromAmong([.. Enum.GetValues<KeyspacePurpose>().Select(static one => KeyspacePurposes.NameOf(one)!)]);
            command.Add(purpose);
        }

        public bool SaysTransactionsOff(ParseResult parsed) => parsed.GetValue(transactions) == "off";

        /// <summary>No request can turn transactions off. So silos would answer 'applied', and leave them on.</summary>
        public async Task<WriteResult?> FindRefusalAsync(
            ParseResult parsed, string keyspace, ClientWork work, CancellationToken cancellationToken) =>
            !SaysTransactionsOff(parsed) ? null
            : await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) is not { } keyspaces
                ? new Rejected(RejectionReason.Unavailable, "no datacenter returned its keyspaces")
            : keyspaces.Any(one => one.Name == keyspace && one.HasTransactions) ? new Rejected(
                RejectionReason.InvalidArgument,
                $"keyspace '{keyspace}' has transactions, and they cannot be turned off: its shards may hold parts of them. "
                + "Copy its keys to another keyspace, with 'multidc export' and 'multidc load'")
            : null;

        public KeyspaceChange ChangeOf(ParseResult parsed) => new()
        {
            PreferredLeaders = parsed.GetValue(leaders) is { } names
                ? [.. names.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(static name => new DatacenterId(name))]
                : default(ImmutableArray<DatacenterId>),
            ReadDefault = parsed.GetValue(read),
            MaxValueBytes = parsed.GetValue(maxValue),
            MaxShardBytes = parsed.GetValue(maxShard),
            SplitAtBytes = parsed.GetValue(splitAt),
            Survives = parsed.GetValue(survives),
            TurnsTransactionsOn = parsed.GetValue(transactions) == "on",
            FollowerCommits = parsed.GetValue(followerCommits) is { } setting ? setting == "on" : null,
            Purpose = KeyspacePurposes.Find(parsed.GetValue(purpose)),
        };
    }
}
