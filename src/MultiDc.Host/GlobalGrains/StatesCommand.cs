using System.CommandLine;
using System.Text.Json;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.Queries.Operations;
using MultiDc.OrleansProviders.Shared;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;

namespace MultiDc.Host.GlobalGrains;

/// <summary><c>multidc grains states</c></summary>
internal sealed class StatesCommand(Surroundings surroundings)
{
    private readonly Argument<string?> type = new("TYPE")
    {
        Description = "List the grains of this type, such as cart. Each line has an ID and its state names, separated by tabs.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public Command Create()
    {
        const string Description = "Count the grains of each type that have stored state, or list those of one type. No grain is "
            + "activated. Exits with code 1 if there are none.";
        var command = ApplicationCommand.Create(surroundings, "states", Description, Prepare);
        command.Add(type);
        return command;
    }

    private static void WriteJson(Utf8JsonWriter json, byte[] id, InspectedGrain grain)
    {
        JsonLine.WriteBytes(json, "id", id);
        if (grain.IsShortened)
        {
            json.WriteBoolean("shortened", true);
        }

        json.WriteStartArray("states");
        foreach (var name in grain.States)
        {
            json.WriteStringValue(name);
        }

        json.WriteEndArray();
    }

    private ApplicationWork Prepare(ParseResult parsed)
    {
        var named = parsed.GetValue(type);
        if (named is "")
        {
            throw new CommandException(ExitCode.WrongUsage, "TYPE is empty. Omit it to list the types");
        }

        return (application, stop) =>
        {
            var inspector = new GrainInspector(new ClientKeyspace(application.Keyspace), new(application.Name), surroundings.Time);
            return named is null ? CountAsync(inspector, application.IsJson, stop) : ListAsync(inspector, named, application, stop);
        };
    }

    private async Task<ExitCode> CountAsync(GrainInspector inspector, bool isJson, CancellationToken stop)
    {
        var types = await inspector.CountGrainsAsync(stop);
        if (types.Count == 0)
        {
            throw new CommandException(ExitCode.KeyNotFound, "this application has no stored grains. Check its name, and --keyspace");
        }

        if (isJson)
        {
            types.ForEach(one => JsonLine.Write(surroundings.Out, one));
        }
        else
        {
            var rows = types.ConvertAll(static one => new[] { Safe(one.Type), $"{one.Grains}" });
            TextTable.Write(surroundings.Out, surroundings.OutWidth, ["TYPE", "GRAINS"], rows);
        }

        return ExitCode.Done;
    }

    // A table would have to hold all rows to align them.
    private async Task<ExitCode> ListAsync(GrainInspector inspector, string named, ConnectedApplication application, CancellationToken stop)
    {
        var keyTypes = await application.ReadKeyTypesAsync(stop);
        var hasAny = false;
        var mayMislead = false;
        await foreach (var grain in inspector.ListGrainsAsync(GrainType.Create(named), null, stop))
        {
            hasAny = true;
            var stored = ApplicationKeys.GrainOf(grain.Tag);
            var id = stored is null ? grain.Id : keyTypes.Format(stored.Value);
            mayMislead |= stored is not null && keyTypes.MayMislead(stored.Value);
            if (application.IsJson)
            {
                JsonLine.Write(surroundings.Out, json => WriteJson(json, id, grain));
            }
            else
            {
                surroundings.Out.WriteLine($"{Shown.Of(id)}\t{string.Join('\t', grain.States.Select(Safe))}");
            }
        }

        if (!hasAny)
        {
            throw new CommandException(
                ExitCode.KeyNotFound, $"this application has no stored grains of type {Shown.Quoted(named)}. Omit TYPE to list the types");
        }

        if (mayMislead)
        {
            surroundings.Error.WriteLine(
                "no silo has recorded the key type of this class, so its keys are shown as stored. Integer keys are hexadecimal there");
        }

        return ExitCode.Done;
    }
}
