using MultiDc.Grains;

namespace MultiDc.Server.Basics;

/// <summary>The links of this silo that would not survive a restart, as the last test found them.</summary>
internal sealed class LinkProblems
{
    private volatile LinkProblem[]? current;

    /// <summary>Null if there are none.</summary>
    public LinkProblem[]? Current => current;

    public void Publish(LinkProblem[] problems) => current = problems.Length == 0 ? null : problems;
}
