import{a,b,c}from"./chunk-3R3FAMNU.js";import"./chunk-SQDEAAU6.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
