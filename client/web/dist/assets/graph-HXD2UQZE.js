import{g as a,h as b}from"./chunk-ET4WOSFW.js";import"./chunk-LPXGYID4.js";export{b as Graph,a as pollMs};
