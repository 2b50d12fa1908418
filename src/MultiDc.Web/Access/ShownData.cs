namespace MultiDc.Web.Access;

/// <summary>A mark on the console's routes: whoever may see the console may read keys and values, unless rights are enforced.</summary>
internal sealed class ShownData;
