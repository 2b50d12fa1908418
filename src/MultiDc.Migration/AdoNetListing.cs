using System.Data.Common;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Configuration;
using Orleans.Storage;

namespace MultiDc.Migration;

/// <summary>
/// Lists the states of Orleans' ADO.NET storage. A row has the state's name and the grain's key, but not the grain's type. Orleans gives it
/// to every class that asks for that name and key, and so does this.
/// </summary>
internal sealed class AdoNetListing(Source source, Func<GrainId, string?>? spellKey)
{
    // Databases mark parameters in different ways, so the ServiceId is compared here.
    private const string Query = "SELECT ServiceId, GrainTypeString, GrainIdN0, GrainIdN1, GrainIdExtensionString "
        + "FROM OrleansStorage WHERE PayloadBinary IS NOT NULL";

    private readonly AdoNetGrainStorageOptions options = source.Services.OptionsOf<AdoNetGrainStorageOptions>(source.Name);
    private readonly DeclaredStates declared = new(source.Services);

    private StateSerializer Serializer =>
        field ??= StateSerializer.For(source.Services, new() { GrainStorageSerializer = options.GrainStorageSerializer });

    public async IAsyncEnumerable<ListedState> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (classes, serviceId) = (FindClasses(), source.ServiceId);
        await using var connection = options.DataSource?.CreateConnection()
            ?? OrleansAdoNet.CreateConnection(options.Invariant, options.ConnectionString);
        await connection.OpenAsync(cancellationToken);
        await using var command = connection.CreateCommand();
        (command.CommandText, command.CommandTimeout) = (Query, 0);
        await using var rows = await command.ExecuteReaderAsync(cancellationToken);
        while (await rows.ReadAsync(cancellationToken))
        {
            if (rows.GetString(0) == serviceId)
            {
                var row = new Row(rows.GetString(1), Convert.ToInt64(rows[2]), Convert.ToInt64(rows[3]), rows[4] as string);
                foreach (var state in await InterpretAsync(row, classes[row.Name], cancellationToken))
                {
                    yield return state;
                }
            }
        }
    }

    private ILookup<string, (GrainType Type, Type Class)> FindClasses() =>
        (from one in declared.AllClasses
         from name in declared.Of(one.Value, GrainId.Create(one.Key, "any")).Select(static state => state.Name).Distinct()
         select (name, one.Key, one.Value)).ToLookup(static one => one.name, static one => (one.Key, one.Value));

    private async Task<ListedState[]> InterpretAsync(Row row, IEnumerable<(GrainType Type, Type Class)> classes, CancellationToken stop)
    {
        Candidate[] all =
        [
            .. from one in classes
               from key in row.KeysOf(one.Class)
               let grain = GrainId.Create(one.Type, key.Text)
               from state in declared.Of(one.Class, grain)
               where state.Name == row.Name
               select new Candidate(new(grain, state), key.IsExact, one.Class.IsGenericTypeDefinition),
        ];
        if (all is [] || all.Any(static one => one.IsGeneric))
        {
            source.Fail($"{row}", all is [] ? Source.NoClass
                : "It may belong to a generic class, whose type arguments are not stored. Give such grains to CopyGrainsToMultiDcAsync.");
        }

        var readers = await KeepReadersAsync([.. all.Where(one => !one.IsGeneric && source.Serves(one.Listed.State))], stop);
        return [.. readers.Select(one => one.IsExact ? one.Listed : Spell(one.Listed)).OfType<ListedState>()];
    }

    // If classes differ in their state's type, the row belongs to those that can read it. If none can, the copy reports each.
    private async Task<Candidate[]> KeepReadersAsync(Candidate[] candidates, CancellationToken cancellationToken)
    {
        if (candidates.Length < 2)
        {
            return candidates;
        }

        var former = new FormerStorage(source.Services, source.Storage, Serializer);
        List<Candidate> readers = [];
        foreach (var one in candidates)
        {
            var read = former.ReadAsync(one.Listed.State, one.Listed.Grain, cancellationToken);
            await ((Task)read).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (read.IsFaulted ? read.Exception.InnerException is DbException or TimeoutException or Client.MultiDcException
                : await read is { })
            {
                readers.Add(one);
            }
        }

        return readers is [] ? candidates : [.. readers];
    }

    private ListedState? Spell(ListedState listed)
    {
        if (spellKey?.Invoke(listed.Grain) is { Length: > 0 } key && GrainId.Create(listed.Grain.Type, key) is var grain
            && Row.Of(listed.State.Name, grain) == Row.Of(listed.State.Name, listed.Grain))
        {
            return listed with { Grain = grain };
        }

        source.Fail($"{listed.Id}", "ADO.NET has not kept the case and the leading zeros of this string key. Let SpellKey return them.");
        return null;
    }

    private sealed record Candidate(ListedState Listed, bool IsExact, bool IsGeneric);

    /// <summary>A GUID fills both numbers, an integer the second, and any other key only the extension.</summary>
    private sealed record Row(string Name, long N0, long N1, string? Extension)
    {
        public static Row Of(string name, GrainId grain) =>
            grain.TryGetGuidKey(out var guid, out var extension)
                ? new(name, BitConverter.ToInt64(guid.ToByteArray(), 0), BitConverter.ToInt64(guid.ToByteArray(), 8), extension)
            : grain.TryGetIntegerKey(out var number, out extension) ? new(name, 0, number, extension)
            : new(name, 0, 0, $"{grain.Key}");

        public IEnumerable<(string Text, bool IsExact)> KeysOf(Type grain)
        {
            var suffix = Extension is null ? "" : $"+{Extension}";
            var guid = $"{new Guid([.. BitConverter.GetBytes(N0), .. BitConverter.GetBytes(N1)]):N}{suffix}";
            if (Is<IGrainWithGuidCompoundKey>() || (Is<IGrainWithGuidKey>() && Extension is null))
            {
                yield return (guid, true);
            }

            if (N0 == 0 && (Is<IGrainWithIntegerCompoundKey>() || (Is<IGrainWithIntegerKey>() && Extension is null)))
            {
                yield return ($"{N1:X}{suffix}", true);
            }

            if (Is<IGrainWithStringKey>())
            {
                yield return N0 != 0 ? (guid, false) : N1 == 0 && Extension is not null ? (Extension, true) : ($"{N1:x}{suffix}", false);
            }

            bool Is<TKey>() => grain.IsAssignableTo(typeof(TKey));
        }

        public override string ToString() => $"the row of state '{Name}' with the key {N0}, {N1}, '{Extension}'";
    }
}
