using System.Text.RegularExpressions;

namespace MultiDc.Consul.Tests.Support;

/// <summary>Compares text with a pattern in which <c>*</c> stands for at least one character.</summary>
internal static class Like
{
    public static bool Matches(string pattern, string text) =>
        Regex.IsMatch(text, $@"\A{Regex.Escape(pattern).Replace(@"\*", ".+")}\z", RegexOptions.Singleline);

    public static void Is(this object seen, string pattern) =>
        Assert.True(Matches(pattern, $"{seen}"), $"expected: {pattern}\nseen:     {seen}");
}
