using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>The way from a state to one of its values, such as <c>State.Items[2].Name</c>.</summary>
/// <param name="Parent">The way to the object or collection that holds the value.</param>
/// <param name="Member">The last step, unless it leads to an item.</param>
/// <param name="Index">The position of the item.</param>
/// <param name="Limit">The greatest severity that a difference can have here.</param>
/// <param name="IsConverted">True within a value that the application converts.</param>
internal sealed record StatePath(StatePath? Parent, StateMember? Member, int Index, Severity Limit, bool IsConverted)
{
    private const int ShownSteps = 8;

    public static StatePath Root { get; } = new(null, null, 0, Severity.Loss, IsConverted: false);

    /// <summary>The members on the way, beginning with the innermost.</summary>
    public IEnumerable<StateMember> Members => Steps.Select(static step => step.Member).OfType<StateMember>();

    private IEnumerable<StatePath> Steps
    {
        get
        {
            for (var step = this; step.Parent is not null; step = step.Parent)
            {
                yield return step;
            }
        }
    }

    public StatePath To(int index) => new(this, null, index, Limit, IsConverted);

    public StatePath To(StateMember member)
    {
        var path = new StatePath(this, member, 0, Limit, IsConverted);
        if (member.IsConverted)
        {
            return path.Converted();
        }

        return member.Role is MemberRole.Private or MemberRole.Filled ? path.AtMost(Severity.Doubtful) : path;
    }

    public bool IsWithin(StatePath outer) => outer.Parent is null || Steps.Any(step => ReferenceEquals(step, outer));

    public StatePath Converted() => AtMost(Severity.Doubtful) with { IsConverted = true };

    public StatePath AtMost(Severity severity) => severity < Limit ? this with { Limit = severity } : this;

    public override string ToString()
    {
        // Users cannot change the members of .NET's types, so the path ends before them.
        string[] steps =
        [
            .. Steps.SkipWhile(static step => step.Member is { Property: null } member && Platform.IsDotNet(member.Owner)).Reverse()
                .Select(static step => step.Member is null ? $"[{step.Index}]" : $".{step.Member.Name}"),
        ];
        if (steps.Length > ShownSteps)
        {
            steps = [.. steps[..(ShownSteps / 2)], "..", .. steps[^(ShownSteps / 2)..]];
        }

        return "State" + string.Concat(steps);
    }
}
