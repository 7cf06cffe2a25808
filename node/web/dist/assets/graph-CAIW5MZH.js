import{g as a,h as b}from"./chunk-6FGK4FYX.js";import"./chunk-DO2LPQBM.js";export{b as Graph,a as pollMs};
