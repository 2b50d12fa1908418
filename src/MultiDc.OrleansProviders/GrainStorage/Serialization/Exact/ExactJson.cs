using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>Writes and reads the exact copy of a state that ordinary JSON would change.</summary>
internal sealed class ExactJson(TypeShapes shapes, StateTypes types, CompatibleJson ordinary)
{
    // Each attempt settles at least one member or type, so their number depends on the classes and not on the amount of data.
    private const int MaxAttempts = 64;
    private const int MaxReasonLength = 200;

    /// <param name="state">What to write.</param>
    /// <param name="type">Its declared type.</param>
    /// <param name="write">Has its unknown members.</param>
    /// <param name="widensNumbers">Whether a number in a member of type object becomes a long or double, as in ordinary JSON.</param>
    public Attempt Write(object? state, Type type, StateWrite write, bool widensNumbers)
    {
        var plan = new ExactPlan();
        Dictionary<StateMember, string> failures = [];
        for (var i = 0; i < MaxAttempts; i++)
        {
            var cursor = new ExactCursor();
            try
            {
                var writer = new ExactWriter(shapes, types.BinderFor(type), plan, cursor, write);
                var content = writer.Write(state, type, widensNumbers);
                var differences = ReadBack.Check(
                    shapes, state, callbacks => Read(content, type, new(), cursor, callbacks), plan.SetsDirectly, write.Types);
                if (!plan.Avoid(cursor.Restored) && !plan.Avoid(differences))
                {
                    write.EndAttempt();
                    var failure = differences.SelectMany(static one => one.Path.Members).FirstOrDefault(failures.ContainsKey);
                    return new(ExactFormat.Wrap(content), differences, failure is null ? null : failures[failure])
                    {
                        PrivateFields = [.. plan.PrivateFields],
                    };
                }
            }
            catch (Exception exception)
                when (exception is not UnknownMemberException && StateTooLargeException.AllowsAnotherAttempt(exception))
            {
                if (exception is UnstorableValueException
                    && cursor.Path.Members.FirstOrDefault(static one => one.Role != MemberRole.Data) is { } member)
                {
                    failures[member] = Describe(cursor.Path, exception);
                }

                if (!plan.Avoid(cursor))
                {
                    return Attempt.Failed(Describe(cursor.Path, exception));
                }
            }
        }

        return Attempt.Failed("Too many of its classes keep data where JSON cannot restore it. Add public setters.");
    }

    public object? Read(ReadOnlyMemory<byte> content, Type type, StateRead read)
    {
        var cursor = new ExactCursor();
        try
        {
            return Read(content, type, read, cursor, runsCallbacks: true);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new JsonSerializationException($"{cursor.Path} cannot be read: {exception.GetBaseException().Message}", exception);
        }
    }

    private static string Describe(StatePath path, Exception exception)
    {
        if (exception is UnstorableValueException)
        {
            return $"{path} {exception.Message}";
        }

        var reason = exception.GetBaseException().Message;
        if (reason.Length > MaxReasonLength)
        {
            reason = reason[..MaxReasonLength];
        }

        return $"{path} cannot be restored: {reason.TrimEnd('.')}. {UnstorableValueException.Remedy}";
    }

    private object? Read(ReadOnlyMemory<byte> content, Type type, StateRead read, ExactCursor cursor, bool runsCallbacks) =>
        new ExactReader(shapes, types.BinderFor(type), ordinary, read, cursor, runsCallbacks).Read(content, type);
}
