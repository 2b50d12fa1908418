using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.StateCorpus.Cases;

namespace MultiDc.StateCorpus.Running;

/// <summary>Writes or reads the corpus with one version. It prints each case's name first, so that a crash can be attributed.</summary>
internal sealed class Worker(RunOptions options)
{
    private readonly List<Case> cases = [.. options.SelectCases().Where(one => !one.IsLarge || options.Version == RunOptions.Today)];

    private IEnumerable<Party> Parties => options.SelectSetups().Select(setup => new Party(options.Version, setup));

    public async Task WriteAsync()
    {
        RequireVersion();
        List<Written> results = [];
        foreach (var writer in Parties)
        {
            var application = new Application(writer.Setup);
            foreach (var one in cases)
            {
                Console.WriteLine($"{writer} writes {one.Name}");
                results.Add(await WriteAsync(application, writer, one));
            }
        }

        Results.Save(options.Folder, options.Version, results);
    }

    public async Task ReadAsync()
    {
        RequireVersion();
        var accepted = Results.Load<Written>(options.Folder).Where(static one => one.Failure is null).ToLookup(static one => one.Case);
        List<Read> results = [];
        foreach (var reader in Parties)
        {
            var application = new Application(reader.Setup);

            // The reverse order reveals a read that depends on what an earlier case has registered.
            foreach (var one in Enumerable.Reverse(cases))
            {
                foreach (var written in accepted[one.Name].Where(written => MustRead(reader, written.Writer)))
                {
                    Console.WriteLine($"{reader} reads {one.Name} from {written.Writer}");
                    results.Add(await ReadAsync(application, reader, one, written));
                }
            }
        }

        Results.Save(options.Folder, options.Version, results);
    }

    // A release reads its own data when it is frozen, and today's data in a check.
    private bool MustRead(Party reader, Party writer) =>
        reader.IsToday ? reader.Setup.CanRead(writer.Setup) : writer == reader with { Version = options.Writer };

    private static async Task<Written> WriteAsync(Application application, Party writer, Case one)
    {
        // An observation can fill caches, so the expected text comes from a separate object.
        var expected = one.Observe(one.Create(application.Services));
        var state = one.Create(application.Services);
        application.Memory.Values = [];
        if (one.IsLarge)
        {
            // The first write of a type also allocates its metadata.
            await TryWriteAsync(application, one, state);
        }

        var before = GC.GetTotalAllocatedBytes(precise: one.IsLarge);
        var started = Environment.CpuUsage.UserTime;
        var failure = await TryWriteAsync(application, one, state);
        var used = Environment.CpuUsage.UserTime - started;
        var allocated = GC.GetTotalAllocatedBytes(precise: one.IsLarge) - before;
        return new(one.Name, writer, expected, Observe(one, state))
        {
            Failure = failure,
            Stored = application.Memory.Values,
            AllocatedBytes = allocated,
            ProcessorTime = used,
        };
    }

    private static async Task<Read> ReadAsync(Application application, Party reader, Case one, Written written)
    {
        application.Memory.Values = new(written.Stored);
        object? state;
        try
        {
            state = one.Read(application);
        }
        catch (Exception exception)
        {
            return new(one.Name, written.Writer, reader, null) { Failure = Failure.Of(exception) };
        }

        var writesAgain = reader.IsToday && reader.Setup == written.Writer.Setup && !one.IsLarge;
        var failure = writesAgain ? await TryWriteAsync(application, one, state) : null;
        return new(one.Name, written.Writer, reader, Observe(one, state)) { Failure = failure };
    }

    private static async Task<Failure?> TryWriteAsync(Application application, Case one, object? state)
    {
        try
        {
            await one.WriteAsync(application, state);
            return null;
        }
        catch (Exception exception)
        {
            return Failure.Of(exception);
        }
    }

    private static string Observe(Case one, object? state)
    {
        try
        {
            return one.Observe(state);
        }
        catch (Exception exception)
        {
            return $"the application throws {Failure.Of(exception)}";
        }
    }

    private void RequireVersion()
    {
        var expected = options.Version == RunOptions.Today ? typeof(Worker).Assembly.GetName().Version!.ToString(3) : options.Version;
        foreach (var library in new[] { typeof(JsonValueSerializer).Assembly, typeof(MultiDcStorageOptions).Assembly })
        {
            if (library.GetName().Version!.ToString(3) != expected)
            {
                throw new InvalidOperationException($"Expected version {expected}, but loaded {library}.");
            }
        }
    }
}
