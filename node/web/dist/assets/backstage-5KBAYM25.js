import{a,b,c}from"./chunk-3AGGOHTW.js";import"./chunk-XVI4NBYF.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
