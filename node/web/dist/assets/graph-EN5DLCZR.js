import{g as a,h as b}from"./chunk-3UE6U6EX.js";import"./chunk-M3DU35MS.js";export{b as Graph,a as pollMs};
